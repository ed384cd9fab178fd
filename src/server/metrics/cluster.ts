import { isStarted } from '../../store/cluster/index.ts';
import type { Member } from '../../store/index.ts';
import type { Transport } from '../../store/transport/index.ts';
import type { ApiVersions } from '../methods/versions.ts';
import type { Registry } from '../metrics-registry/registry.ts';

/** Registers who this member is, and which others it knows and reaches. As in etcd, the labels carry the information. */
export function registerClusterMetrics(
  registry: Registry,
  member: Pick<Member, 'identity' | 'storedCluster'>,
  transport: Pick<Transport, 'activeSince'>,
  versions: ApiVersions,
): void {
  const self = member.identity.memberId;
  const info = (name: string, label: string, meaning: string, read: () => string) =>
    registry.gauge({ name, help: `Always 1, with ${meaning}.`, labelNames: [label] }, () => [
      [1, { [label]: read() }],
    ]);
  info('etcd_server_id', 'server_id', 'the ID of this member', () => self.toString(16));
  info('etcd_server_version', 'server_version', 'the version of etcd that it reports', () => versions.server);
  info('etcd_cluster_version', 'cluster_version', 'the version of the cluster', () =>
    versions.cluster.replace(/\.\d+$/, ''),
  );

  // A member that hasn't started is left out: the first peer to connect with its ID becomes that member.
  const startedIds = () =>
    member
      .storedCluster()
      .members.filter(isStarted)
      .map(({ id }) => id);
  const labelNames = ['Local', 'Remote'];
  const labels = (id: bigint) => ({ Local: self.toString(16), Remote: id.toString(16) });
  const known = {
    name: 'etcd_network_known_peers',
    help: '1 for each member, this one included.',
    labelNames,
  };
  registry.gauge(known, () => startedIds().map((id) => [1, labels(id)]));
  const active = {
    name: 'etcd_network_active_peers',
    help: '1 if another member is connected.',
    labelNames,
  };
  registry.gauge(active, () =>
    startedIds()
      .filter((id) => id !== self)
      .map((id) => [transport.activeSince(id) === undefined ? 0 : 1, labels(id)]),
  );
}
