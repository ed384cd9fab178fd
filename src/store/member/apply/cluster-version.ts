import { etcdError } from '../../../lib/index.js';
import {
  type DowngradeRequest,
  DowngradeRequest_DowngradeAction,
} from '../../../proto/generated/etcd_rpc.js';
import type { Store } from '../../mvcc/index.js';
import type { ApplyContext } from './context.js';

/** Row of table `meta` that exists during a downgrade. */
const TARGET_ROW = 'downgradeTarget';

/** The version to which the cluster is being downgraded, such as 3.5.0; empty if there is no downgrade. */
export function downgradeTarget(store: Store): string {
  return store.table('meta').get(TARGET_ROW)?.toString() ?? '';
}

export function applyDowngrade({ txn }: ApplyContext, { action, version }: DowngradeRequest): undefined {
  const meta = txn.table('meta');
  if (action === DowngradeRequest_DowngradeAction.Cancel) meta.remove(TARGET_ROW);
  else if (meta.get(TARGET_ROW) !== undefined) throw etcdError('downgradeInProgress');
  else meta.put(TARGET_ROW, Buffer.from(version));
  return undefined;
}
