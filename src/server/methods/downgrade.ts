import { etcdError } from '../../lib/index.js';
import {
  DowngradeRequest_DowngradeAction as Action,
  type DowngradeRequest,
} from '../../proto/generated/etcd_rpc.js';
import type { Author } from '../../store/auth/index.js';
import type { MemberService } from '../../store/index.js';
import { type ApiVersions, duringDowngrade } from './versions.js';

/** Validates, enables or cancels a downgrade. Returns the cluster's version before that, without its last number. */
export async function downgrade(
  { action, version }: DowngradeRequest,
  author: Author,
  member: MemberService,
  versions: ApiVersions,
): Promise<string> {
  if (![Action.Validate, Action.Enable, Action.Cancel].includes(action)) throw etcdError('unknownMethod');
  await member.linearizable();
  const inProgress = member.downgradeTarget !== '';
  const [major = 0, minor = 0] = duringDowngrade(versions, member.downgradeTarget)
    .cluster.split('.')
    .map(Number);
  if (action === Action.Cancel) {
    // As in etcd, it is no error if there is nothing to cancel.
    if (inProgress) await member.downgrade({ action, version: '' }, author);
  } else {
    const target = /^(\d+)\.(\d+)(?:\.\d+)?$/.exec(version);
    if (target === null) throw etcdError('badDowngradeVersion');
    // Only one step is possible, also in etcd.
    if (Number(target[1]) !== major || Number(target[2]) !== minor - 1)
      throw etcdError('invalidDowngradeTarget');
    if (inProgress) throw etcdError('downgradeInProgress');
    if (action === Action.Enable)
      await member.downgrade({ action, version: `${major}.${minor - 1}.0` }, author);
  }
  return `${major}.${minor}`;
}
