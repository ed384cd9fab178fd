import { cluster, hosts } from '../../state.ts';
import { StatusBadge } from '../badge.tsx';
import { Records } from '../records.tsx';
import { Leases } from './leases.tsx';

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
  const presence = new Map(hosts.value.map(({ host }) => [host.name, host.presence]));
  const describeRole = (name: string, role: string) => {
    const state = presence.get(name) ?? 'running';
    return state === 'running' ? role : <StatusBadge badge={state}>{state}</StatusBadge>;
  };
  const rows = members.map(({ id, name, role, clientUrls, peerUrls }) => [
    name || 'not started',
    describeRole(name, role),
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
