import { ConfetdError, etcdError, unreachable } from '../../lib/index.js';
import { type MemberChange, MemberChange_Kind } from '../../proto/generated/member.js';
import type { Member } from './members.js';

/** etcd's limit: each learner costs the leader as much as a voter and doesn't add fault tolerance. */
const MAX_LEARNERS = 1;

/** The current and the removed members of the cluster. */
export interface MemberView {
  readonly members: readonly Member[];
  isRemoved(id: bigint): boolean;
}

/**
 * Why a membership change isn't allowed, with etcd's error text; undefined if it is. Depends only on the replicated
 * membership, so that all members reach the same decision when they apply it.
 */
export function memberChangeError(
  view: MemberView,
  { kind, member: wanted }: MemberChange,
): ConfetdError | undefined {
  // To raft, ID 0 means nobody.
  if (wanted === undefined || wanted.id === 0n || view.isRemoved(wanted.id))
    return etcdError('memberNotFound');
  const { members } = view;
  const known = members.find(({ id }) => id === wanted.id);
  if (kind === MemberChange_Kind.ADD) {
    if (known !== undefined) return etcdError('memberIdExists');
    if (hasUrlOf(members, wanted)) return etcdError('peerUrlExists');
    const learners = members.filter(({ isLearner }) => isLearner).length;
    return wanted.isLearner && learners >= MAX_LEARNERS ? etcdError('tooManyLearners') : undefined;
  }
  if (known === undefined) return etcdError('memberNotFound');
  switch (kind) {
    case MemberChange_Kind.REMOVE:
      return members.some(({ id, isLearner }) => !isLearner && id !== known.id)
        ? undefined
        : new ConfetdError('failed_precondition', 'etcdserver: the last voting member can not be removed');
    case MemberChange_Kind.UPDATE:
      return hasUrlOf(members, wanted) ? etcdError('peerUrlExists') : undefined;
    case MemberChange_Kind.PROMOTE:
      return known.isLearner ? undefined : etcdError('memberNotLearner');
    default:
      return unreachable(kind);
  }
}

/** Whether another member has one of this member's URLs. */
function hasUrlOf(members: readonly Member[], { id, peerUrls }: Member): boolean {
  return members.some((other) => other.id !== id && other.peerUrls.some((url) => peerUrls.includes(url)));
}
