import { ConfetdError } from '../../../lib/index.ts';
import { ConfChange, ConfChangeType, EntryType } from '../../../proto/generated/raft.ts';
import { listMembers } from '../../cluster/index.ts';
import type { Store } from '../../mvcc/index.ts';
import type { WalContents } from '../../wal/index.ts';

/**
 * Who can connect to the peer port. `none`: there is no such port, so the cluster must have a single member and can't
 * grow. `authenticated`: only callers with a member's certificate.
 */
export type PeerListener = 'none' | 'open' | 'authenticated';

const LISTEN_ADVICE = 'set --listen-peer-urls to an address at which the other members reach this host';

/** The error of a member that is to create or join a cluster of several, but doesn't listen for peers. */
export function peerListenerRequiredError(peerUrls: readonly string[]): ConfetdError {
  return new ConfetdError(
    'usage',
    `--listen-peer-urls is empty, which is only for a single-member cluster, but the settings describe a larger one: ${LISTEN_ADVICE}, such as ${peerUrls.join()}`,
  );
}

/** The error of `member add` at a member that doesn't listen for peers. */
export function memberAddNeedsListenerError(): ConfetdError {
  return new ConfetdError(
    'failed_precondition',
    'this member does not listen for peers, so a new member could not reach it: set --listen-peer-urls and --initial-advertise-peer-urls, restart it, and then add the member again',
  );
}

/**
 * Checks that a member without a peer listener is the only member of its cluster.
 *
 * @throws `usage` if the state or the log contains other members than `self`.
 */
export function requireSingleMember(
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
    `--listen-peer-urls is empty, which is only for a single-member cluster, but this member belongs to a larger one: ${LISTEN_ADVICE}; if all others are gone for good, start once with --force-new-cluster`,
  );
}
