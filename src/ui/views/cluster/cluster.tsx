import { cluster, clusterView, type MemberSummary } from '../../state.ts';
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

/** The list of members also has those that are down. Only confetd's members say which ones they reach; etcd's don't. */
function Role({ id, role }: Pick<MemberSummary, 'id' | 'role'>) {
  const member = clusterView.value?.members.find(({ ID }) => ID.toString(16) === id);
  if (member?.isConnected === false) return <StatusBadge badge="offline">unreachable</StatusBadge>;
  return <>{member === undefined && role === 'follower' ? 'unknown' : role}</>;
}

function Members() {
  const members = (cluster.value?.members ?? []).toSorted((a, b) => a.name.localeCompare(b.name));
  const rows = members.map(({ id, name, role, clientUrls, peerUrls }) => [
    name || 'not started',
    <Role key="role" id={id} role={role} />,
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
