import { ConfetdError, firstForcedTerm } from '../../../lib/index.ts';
import { MemberChange_Kind } from '../../../proto/generated/member.ts';
import { ConfChange, type Entry, EntryType, type HardState } from '../../../proto/generated/raft.ts';
import {
  formatId,
  isRemoved,
  listMembers,
  type Member,
  samePeerUrls,
  toConfChange,
} from '../../cluster/index.ts';
import { type AuxiliaryTable, type Store, TxnBuffer, tableRows } from '../../mvcc/index.ts';
import type { Wal, WalContents } from '../../wal/index.ts';
import { applyMemberChange } from '../apply/membership.ts';
import { removedError } from './errors.ts';
import type { DirectoryIdentity } from './identity.ts';

export interface ForceNewClusterOptions {
  readonly identity: Pick<DirectoryIdentity, 'memberId'>;
  readonly wal: Pick<Wal, 'append'>;
  /** The entries that the state doesn't include yet. */
  readonly contents: WalContents;
  readonly store: Pick<Store, 'tables' | 'applied'>;
  /** The member's new peer URLs; undefined if they stay as they are. */
  readonly peerUrls?: readonly string[] | undefined;
}

/**
 * Makes this member the only one, after the others were lost for good. Entries appended to the log, which count as
 * committed, promote it if it is a learner, set its new peer URLs and remove all other members. The whole log counts as
 * committed: any entry may have been acknowledged, and no other member is left to contradict it. Returns the resulting
 * log, which is durable.
 *
 * The removed members may have had later revisions, which this member will use again, so a new history begins.
 *
 * @throws `data_dir` if the directory can't be used for this.
 */
export async function forceNewCluster(options: ForceNewClusterOptions): Promise<WalContents> {
  const { identity, wal, contents, store, peerUrls } = options;
  const { memberId } = identity;
  // This is a dry run of the changes in the log: the buffer is discarded, so the tables stay as they are.
  const buffer = new TxnBuffer(store.tables);
  const txn = { table: (name: AuxiliaryTable) => tableRows(buffer, name) };
  for (const { type, data } of contents.entries) {
    if (type === EntryType.CONF_CHANGE) applyMemberChange(txn, ConfChange.decode(data));
  }
  if (isRemoved(txn.table('removedMembers'), memberId)) throw removedError(memberId);
  const members = listMembers(txn.table('members'));
  const self = members.find(({ id }) => id === memberId);
  if (self === undefined) {
    throw new ConfetdError(
      'data_dir',
      `--force-new-cluster: member ${formatId(memberId)} was started but never received the cluster's data, so there is nothing to continue with; use the data directory of another member`,
    );
  }
  const changes = planChanges(self, members, peerUrls ?? self.peerUrls);
  if (changes.length === 0) return contents;
  const { index, term: presentTerm } = logEnd(contents, store.applied);
  // A sole member that only gets new URLs has missed nothing.
  const term = members.length > 1 ? firstForcedTerm(memberId, index, presentTerm) : presentTerm + 1;
  const entries = changes.map(
    (change, at): Entry => ({
      type: EntryType.CONF_CHANGE,
      term,
      index: index + 1 + at,
      data: ConfChange.encode(change).finish(),
    }),
  );
  // A new term in which this member has voted for itself: no other member's entries can have these indexes and this
  // term.
  const hardState: HardState = { term, vote: memberId, commit: index + entries.length };
  await wal.append(entries, hardState);
  return { ...contents, entries: [...contents.entries, ...entries], hardState };
}

/** The promotion comes first: a configuration must never be without a voter. */
function planChanges(self: Member, members: readonly Member[], peerUrls: readonly string[]): ConfChange[] {
  const change = (kind: MemberChange_Kind, member: Member) =>
    toConfChange({ id: undefined, requester: undefined, kind, member });
  const others = members.filter(({ id }) => id !== self.id);
  return [
    ...(self.isLearner ? [change(MemberChange_Kind.PROMOTE, self)] : []),
    ...others.map((member) => change(MemberChange_Kind.REMOVE, member)),
    // This comes last: until then another member may still have this URL.
    ...(samePeerUrls(self.peerUrls, peerUrls)
      ? []
      : [change(MemberChange_Kind.UPDATE, { ...self, peerUrls: [...peerUrls].sort() })]),
  ];
}

/** Returns the index of the last entry, and the highest term that this member has seen. */
function logEnd(
  { entries, snapshot, hardState }: WalContents,
  applied: Store['applied'],
): { index: number; term: number } {
  const last = entries.at(-1);
  return {
    index: last?.index ?? Math.max(applied.index, snapshot?.index ?? 0),
    term: Math.max(hardState?.term ?? 0, last?.term ?? 0, applied.term, snapshot?.term ?? 0),
  };
}
