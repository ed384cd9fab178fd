import type { Member as MemberRow } from '../../src/proto/generated/etcd_rpc.ts';
import { parseInitialCluster } from '../../src/store/cluster/initial-cluster.ts';
import { type Machine, type Role, urlOf } from './machine.ts';

const TOKEN = 'sim';

/** The role of one of the initial members of a cluster. */
export function bootstrapRole(name: string, names: readonly string[]): Role {
  return {
    cluster: initialClusterFor(name, new Map(names.map((member) => [member, [urlOf(member)]]))),
    clusterState: 'new',
  };
}

/** Configures an empty machine to join a running cluster, after `member add`. */
export function joinCluster(machine: Machine, members: readonly MemberRow[], id: bigint): void {
  const urls = new Map<string, readonly string[]>();
  for (const row of members)
    urls.set(row.ID === id ? machine.name : `of-${row.ID.toString(16)}`, row.peerURLs);
  const cluster = initialClusterFor(machine.name, urls);
  machine.role = { cluster, clusterState: 'existing' };
  machine.memberId = id;
}

function initialClusterFor(name: string, urls: ReadonlyMap<string, readonly string[]>): Role['cluster'] {
  const initialCluster = [...urls]
    .flatMap(([member, peerUrls]) => peerUrls.map((url) => `${member}=${url}`))
    .join();
  const advertisePeerUrls = urls.get(name) ?? [];
  return parseInitialCluster({ initialCluster, token: TOKEN, name, advertisePeerUrls });
}
