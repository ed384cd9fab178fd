import type { ClusterVersion } from '../../../proto/generated/member.ts';
import type { ApplyContext } from './context.ts';

/**
 * The cluster version that is stored in the state and in snapshots. etcd doesn't start with the data of a cluster that
 * is newer than itself, so this is the oldest version of etcd that can read the data. It is independent of the version
 * that clients see (--reported-version).
 */
export const CLUSTER_VERSION = '3.4.0';

/** Row of table `meta`: the version that every member of the cluster understands. */
export const CLUSTER_VERSION_ROW = 'clusterVersion';

export function applyClusterVersion(context: ApplyContext, { version }: ClusterVersion): undefined {
  context.txn.table('meta').put(CLUSTER_VERSION_ROW, Buffer.from(version));
  return undefined;
}
