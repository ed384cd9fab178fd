import type { ConfetdError } from '../../../lib/index.js';
import { assert } from '../../../lib/index.js';
import { MemberChange, MemberChange_Kind } from '../../../proto/generated/member.js';
import type { ConfChange } from '../../../proto/generated/raft.js';
import {
  getMember,
  isRemoved,
  listMembers,
  type Member,
  memberChangeError,
  putMember,
  putRemovedMember,
  removeMember,
} from '../../cluster/index.js';
import type { ModuleTable, RowAccess } from '../../mvcc/index.js';

/** The outcome of a membership change. */
export interface AppliedMemberChange {
  /**
   * The change that raft must apply: the one requested, or one of member 0, which changes nothing, if it is refused.
   */
  readonly accepted: ConfChange;
  /** The member after the change, or as it was when it was removed. */
  readonly member: Member | undefined;
  readonly refused: ConfetdError | undefined;
}

/**
 * Applies a change to the member tables. It repeats the leader's checks, because the leader looked at an older state
 * and another change may have been applied since.
 */
export function applyMemberChange(
  txn: { table(name: ModuleTable): RowAccess },
  change: ConfChange,
): AppliedMemberChange {
  const members = txn.table('members');
  const removed = txn.table('removedMembers');
  const wanted = MemberChange.decode(change.context);
  const refused = memberChangeError(
    { members: listMembers(members), isRemoved: (id) => isRemoved(removed, id) },
    wanted,
  );
  if (refused !== undefined || wanted.member === undefined) {
    return { accepted: { ...change, nodeId: 0n }, member: undefined, refused };
  }
  const { kind, member } = wanted;
  assert(
    member.id === change.nodeId,
    'a membership change names different members to raft and to the member table',
  );
  if (kind === MemberChange_Kind.REMOVE) {
    const gone = getMember(members, member.id);
    removeMember(members, member.id);
    putRemovedMember(removed, member.id);
    return { accepted: change, member: gone, refused };
  }
  const now = changed(getMember(members, member.id) ?? member, wanted.kind, member);
  putMember(members, now);
  return { accepted: change, member: now, refused };
}

function changed(known: Member, kind: MemberChange_Kind, wanted: Member): Member {
  if (kind === MemberChange_Kind.UPDATE) return { ...known, peerUrls: wanted.peerUrls };
  if (kind === MemberChange_Kind.PROMOTE) return { ...known, isLearner: false };
  return wanted;
}
