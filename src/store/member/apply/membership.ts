import { assert, type ConfetdError } from '../../../lib/index.ts';
import { type MemberAttributes, MemberChange, MemberChange_Kind } from '../../../proto/generated/member.ts';
import type { ConfChange } from '../../../proto/generated/raft.ts';
import {
  getMember,
  isRemoved,
  listMembers,
  type Member,
  memberChangeError,
  putMember,
  putRemovedMember,
  removeMember,
} from '../../cluster/index.ts';
import type { AuxiliaryTable, RowAccess } from '../../mvcc/index.ts';
import type { ApplyContext } from './context.ts';

export interface AppliedMemberChange {
  /** The change that raft must apply: the requested one or, if that is rejected, a no-op (a change of member 0). */
  readonly accepted: ConfChange;
  /** The member after the change, or as it was when it was removed. */
  readonly member: Member | undefined;
  readonly error: ConfetdError | undefined;
}

/**
 * Applies a change to the member tables. It repeats the leader's checks, because the leader checked an older state and
 * another change may have been applied since.
 */
export function applyMemberChange(
  txn: { table(name: AuxiliaryTable): RowAccess },
  change: ConfChange,
): AppliedMemberChange {
  const members = txn.table('members');
  const removed = txn.table('removedMembers');
  const requested = MemberChange.decode(change.context);
  const error = memberChangeError(
    { members: listMembers(members), isRemoved: (id) => isRemoved(removed, id) },
    requested,
  );
  if (error !== undefined || requested.member === undefined) {
    return { accepted: { ...change, nodeId: 0n }, member: undefined, error };
  }
  const { kind, member } = requested;
  assert(
    member.id === change.nodeId,
    'a membership change names different members to raft and to the member table',
  );
  if (kind === MemberChange_Kind.REMOVE) {
    const removedMember = getMember(members, member.id);
    removeMember(members, member.id);
    putRemovedMember(removed, member.id);
    return { accepted: change, member: removedMember, error };
  }
  const updated = withChange(getMember(members, member.id) ?? member, requested.kind, member);
  putMember(members, updated);
  return { accepted: change, member: updated, error };
}

function withChange(existing: Member, kind: MemberChange_Kind, requested: Member): Member {
  if (kind === MemberChange_Kind.UPDATE) return { ...existing, peerUrls: requested.peerUrls };
  if (kind === MemberChange_Kind.PROMOTE) return { ...existing, isLearner: false };
  return requested;
}

/** Records the name and the client URLs that a member publishes when it starts. */
export function applyMemberAttributes(context: ApplyContext, attributes: MemberAttributes): undefined {
  const rows = context.txn.table('members');
  const member = getMember(rows, attributes.member);
  // If the member was removed in the meantime, it stays removed.
  if (member !== undefined) {
    putMember(rows, { ...member, name: attributes.name, clientUrls: attributes.clientUrls });
  }
  return undefined;
}
