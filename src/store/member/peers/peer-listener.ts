import { ConfetdError } from '../../../lib/index.js';
import { ConfChange, ConfChangeType, EntryType } from '../../../proto/generated/raft.js';
import { listMembers } from '../../cluster/index.js';
import type { Store } from '../../mvcc/index.js';
import type { WalContents } from '../../wal/index.js';

const LISTEN = 'set --listen-peer-urls to an address at which the other members reach this host';

/** The error of a member that is to create or join a cluster of several, but doesn't listen for peers. */
export function peerListenerRequiredError(peerUrls: readonly string[]): ConfetdError {
  return new ConfetdError(
    'usage',
    `--listen-peer-urls is empty, which is only for a lone member, but the settings describe a cluster: ${LISTEN}, such as ${peerUrls.join()}`,
  );
}

/** The error of `member add` at a member that doesn't listen for peers. */
export function additionNeedsListener(): ConfetdError {
  return new ConfetdError(
    'failed_precondition',
    'this member does not listen for peers, so a new member could not reach it: set --listen-peer-urls and restart it, give it that peer URL with `confetctl member update`, then add the member again',
  );
}

/** Throws `usage` if the data directory knows of other members than `self`. For a member that doesn't listen for peers. */
export function requireLoneMember(
  self: bigint,
  store: Store,
  { entries, hardState }: Pick<WalContents, 'entries' | 'hardState'>,
): void {
  const ids = new Set(listMembers(store.table('members')).map(({ id }) => id));
  // After a crash, the newest changes are only in the log.
  for (const { type, index, data } of entries) {
    if (type !== EntryType.CONF_CHANGE || index <= store.applied.index) continue;
    const change = ConfChange.decode(data);
    if (change.type !== ConfChangeType.REMOVE_NODE) ids.add(change.nodeId);
    else if (index <= (hardState?.commit ?? 0)) ids.delete(change.nodeId);
  }
  if (ids.size === 1 && ids.has(self)) return;
  throw new ConfetdError(
    'usage',
    `--listen-peer-urls is empty, which is only for a lone member, but this member belongs to a cluster: ${LISTEN}; if all others are gone for good, start once with --force-new-cluster`,
  );
}
