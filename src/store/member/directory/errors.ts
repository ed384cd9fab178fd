import { ConfetdError } from '../../../lib/index.js';
import { Refusal } from '../../../proto/generated/peer.js';
import { formatId } from '../../cluster/index.js';

/** Instructions for replacing a member whose data directory the cluster no longer accepts. */
export function howToReplace(id: bigint): string {
  return `\`confetctl member remove ${formatId(id)}\` and \`confetctl member add\` at another member, then start here with an empty --data-dir and --initial-cluster-state existing`;
}

/** The error with which a removed member stops. */
export function removedError(id: bigint): ConfetdError {
  return new ConfetdError(
    'data_dir',
    `this member (${formatId(id)}) was removed from the cluster, and its data directory can't join again: to bring the host back, \`confetctl member add\` it anew and start with an empty --data-dir and --initial-cluster-state existing`,
  );
}

/** Something that this member has acknowledged is missing in its data directory. */
export function olderCopyError(id: bigint, seen: string): ConfetdError {
  return new ConfetdError(
    'data_dir',
    `the data directory is older than what this member (${formatId(id)}) has acknowledged: ${seen}. It was restored from an earlier copy, or the disk has lost confirmed writes; going on could lose data. The other members have everything: ${howToReplace(id)}`,
  );
}

/** The error with which member `id` must stop because member `by` refuses it; undefined if it may try again. */
export function expulsion(refusal: Refusal, id: bigint, by: bigint): ConfetdError | undefined {
  const [self, peer] = [formatId(id), formatId(by)];
  if (refusal === Refusal.REMOVED) return removedError(id);
  if (refusal === Refusal.OLDER_COPY) return olderCopyError(id, `member ${peer} has met a later start of it`);
  if (refusal === Refusal.OTHER_INSTANCE) {
    return new ConfetdError(
      'data_dir',
      `member ${peer} has met this member (${self}) with another data directory: what it has voted for and acknowledged there is missing here, and going on could lose data. Restore the previous data directory; or ${howToReplace(id)}`,
    );
  }
  if (refusal === Refusal.DUPLICATE) {
    return new ConfetdError(
      'data_dir',
      `another daemon has this identity (member ${self}) and is connected to member ${peer}: the data directory here is a copy of that one's, as on a cloned host. Start here with an empty --data-dir; to make this host a further member, \`confetctl member add\` it first and add --initial-cluster-state existing`,
    );
  }
  return undefined;
}
