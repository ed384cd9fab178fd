import { cluster, hosts } from '../../state.js';
import { StatusBadge } from '../badge.js';
import { Records } from '../records.js';
import { Leases } from './leases.js';

/** The members of the cluster, and the leases. */
export function ClusterPage() {
  return (
    <div class="view">
      <h1>Cluster</h1>
      <Members />
      <Leases />
    </div>
  );
}

function Members() {
  const members = (cluster.value?.members ?? []).toSorted((a, b) => a.name.localeCompare(b.name));
  const isOffline = (name: string) => hosts.value.some(({ host }) => host.name === name && !host.isAlive);
  const rows = members.map(({ id, name, role, clientUrls, peerUrls }) => [
    name || 'not started',
    isOffline(name) ? (
      <StatusBadge key="role" badge="offline">
        offline
      </StatusBadge>
    ) : (
      role
    ),
    <code key="id">{id}</code>,
    <code key="client">{clientUrls.join(' ')}</code>,
    <code key="peer">{peerUrls.join(' ')}</code>,
  ]);
  return (
    <section>
      <h2>Members</h2>
      <Records label="Members" columns={['Name', 'Role', 'ID', 'Client URLs', 'Peer URLs']} rows={rows} />
    </section>
  );
}
