import { ConfetdError, etcdError, unreachable } from '../../lib/index.ts';
import { MemberChange, MemberChange_Kind } from '../../proto/generated/member.ts';
import { type ConfChange, ConfChangeType } from '../../proto/generated/raft.ts';
import type { Member } from './members.ts';

/** etcd's limit: each learner costs the leader as much as a voter and doesn't add fault tolerance. */
const MAX_LEARNERS = 1;
/** Learners that promote themselves only wait for their hosts, and a mistyped one must not keep the others out. */
const MAX_LEARNERS_WITH_AUTO_PROMOTE = 8;

/** The current and the removed members of the cluster. */
export interface MemberView {
  readonly members: readonly Member[];
  isRemoved(id: bigint): boolean;
}

/**
 * Returns etcd's error if a membership change isn't allowed, and undefined if it is. The result depends only on the
 * replicated membership, so all members reach the same decision when they apply the change.
 */
export function memberChangeError(
  view: MemberView,
  { kind, member: requested }: MemberChange,
): ConfetdError | undefined {
  // In raft, ID 0 means "no member".
  if (requested === undefined || requested.id === 0n || view.isRemoved(requested.id))
    return etcdError('memberNotFound');
  const { members } = view;
  const existing = members.find(({ id }) => id === requested.id);
  if (kind === MemberChange_Kind.ADD) {
    if (existing !== undefined) return etcdError('memberIdExists');
    if (hasUrlConflict(members, requested)) return etcdError('peerUrlExists');
    const learners = members.filter(({ isLearner }) => isLearner).length;
    const limit = requested.autoPromote ? MAX_LEARNERS_WITH_AUTO_PROMOTE : MAX_LEARNERS;
    return requested.isLearner && learners >= limit ? etcdError('tooManyLearners') : undefined;
  }
  if (existing === undefined) return etcdError('memberNotFound');
  switch (kind) {
    case MemberChange_Kind.REMOVE:
      return members.some(({ id, isLearner }) => !isLearner && id !== existing.id)
        ? undefined
        : new ConfetdError('failed_precondition', 'etcdserver: the last voting member can not be removed');
    case MemberChange_Kind.UPDATE:
      return hasUrlConflict(members, requested) ? etcdError('peerUrlExists') : undefined;
    case MemberChange_Kind.PROMOTE:
      return existing.isLearner ? undefined : etcdError('memberNotLearner');
    default:
      return unreachable(kind);
  }
}

/** Whether another member has one of this member's URLs. */
function hasUrlConflict(members: readonly Member[], { id, peerUrls }: Member): boolean {
  return members.some((other) => other.id !== id && other.peerUrls.some((url) => peerUrls.includes(url)));
}

/** Creates the raft entry for a membership change. */
export function toConfChange(change: MemberChange): ConfChange {
  return {
    id: 0n,
    type: confChangeType(change),
    nodeId: change.member?.id ?? 0n,
    context: MemberChange.encode(change).finish(),
  };
}

function confChangeType({ kind, member }: MemberChange): ConfChangeType {
  switch (kind) {
    case MemberChange_Kind.ADD:
      return member?.isLearner === true ? ConfChangeType.ADD_LEARNER_NODE : ConfChangeType.ADD_NODE;
    case MemberChange_Kind.PROMOTE:
      return ConfChangeType.ADD_NODE;
    case MemberChange_Kind.REMOVE:
      return ConfChangeType.REMOVE_NODE;
    case MemberChange_Kind.UPDATE:
      return ConfChangeType.UPDATE_NODE;
    default:
      return unreachable(kind);
  }
}
