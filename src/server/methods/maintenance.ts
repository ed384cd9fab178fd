import { ConfetdError, etcdError } from '../../lib/index.js';
import type { SnapshotResponse } from '../../proto/generated/etcd_rpc.js';
import {
  DowngradeRequest_DowngradeAction as Action,
  type DowngradeRequest,
} from '../../proto/generated/etcd_rpc.js';
import type { Author } from '../../store/auth/index.js';
import type { MemberService } from '../../store/index.js';
import type { Snapshots } from '../../store/snapshot/index.js';
import type { ApiVersions } from './versions.js';
import { duringDowngrade } from './versions.js';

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

/** Size of one message: smaller ones are less efficient, and many clients accept at most 4 MiB. */
const BLOB_BYTES = 128 * 1024;

/** The file of a snapshot in blobs, including the digest at its end. */
export async function* snapshotBlobs(
  snapshots: Pick<Snapshots, 'open'> | undefined,
  { storage: version = '' }: Pick<ApiVersions, 'storage'>,
  signal: AbortSignal,
): AsyncGenerator<SnapshotResponse, void> {
  if (snapshots === undefined)
    throw new ConfetdError('unimplemented', 'confetd: this member does not serve snapshots');
  const snapshot = await snapshots.open(signal);
  try {
    let remainingBytes = snapshot.bytes;
    for await (const chunk of snapshot.chunks()) {
      for (let at = 0; at < chunk.length; at += BLOB_BYTES) {
        const blob = chunk.subarray(at, at + BLOB_BYTES);
        remainingBytes -= blob.length;
        yield { header: undefined, remainingBytes, blob, version };
      }
    }
  } finally {
    snapshot.close();
  }
}
