import { etcdError } from '../../../lib/index.js';
import {
  type DowngradeRequest,
  DowngradeRequest_DowngradeAction,
} from '../../../proto/generated/etcd_rpc.js';
import type { ClusterVersion } from '../../../proto/generated/member.js';
import type { Store } from '../../mvcc/index.js';
import type { ApplyContext } from './context.js';

/**
 * The cluster version that is stored in the state and in snapshots. etcd doesn't start with the data of a cluster that
 * is newer than itself, so this is the oldest version of etcd that can read the data. It is independent of the version
 * that clients see (--reported-version).
 */
export const CLUSTER_VERSION = '3.4.0';

/** Row of table `meta`: the version that every member of the cluster understands. */
export const CLUSTER_VERSION_ROW = 'clusterVersion';
/** Row of table `meta` that exists during a downgrade. */
const DOWNGRADE_TARGET_ROW = 'downgradeTarget';

export function applyClusterVersion(context: ApplyContext, { version }: ClusterVersion): undefined {
  context.txn.table('meta').put(CLUSTER_VERSION_ROW, Buffer.from(version));
  return undefined;
}

/** The version to which the cluster is being downgraded, such as 3.5.0; empty if there is no downgrade. */
export function downgradeTarget(store: Pick<Store, 'table'>): string {
  return store.table('meta').get(DOWNGRADE_TARGET_ROW)?.toString() ?? '';
}

export function applyDowngrade({ txn }: ApplyContext, { action, version }: DowngradeRequest): undefined {
  const meta = txn.table('meta');
  if (action === DowngradeRequest_DowngradeAction.Cancel) meta.remove(DOWNGRADE_TARGET_ROW);
  else if (meta.get(DOWNGRADE_TARGET_ROW) !== undefined) throw etcdError('downgradeInProgress');
  else meta.put(DOWNGRADE_TARGET_ROW, Buffer.from(version));
  return undefined;
}
