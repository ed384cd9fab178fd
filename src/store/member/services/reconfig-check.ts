import { type ConfetdError, etcdError, unreachable } from '../../../lib/index.ts';
import { type MemberChange, MemberChange_Kind } from '../../../proto/generated/member.ts';
import { isStarted, type Member } from '../../cluster/index.ts';
import type { RaftStatus } from '../../raft/index.ts';

/** As in etcd, a member counts as connected once its connection is this old. */
const HEALTHY_AFTER_MS = 5_000;
/** The fraction of the leader's log that a learner must have before it can be promoted. */
const LEARNER_READY_RATIO = 0.9;

/** The cluster as the leader sees it. */
export interface ClusterView {
  readonly self: bigint;
  readonly members: readonly Member[];
  readonly status: RaftStatus;
  readonly nowMs: number;
  /** See Transport.activeSince. */
  activeSince(id: bigint): number | undefined;
}

/**
 * Returns an error for a change that would leave too few members for a quorum, or soon could (etcd's
 * strict-reconfig-check); undefined if the change may begin.
 */
export function strictReconfigError(
  view: ClusterView,
  { kind, member }: MemberChange,
): ConfetdError | undefined {
  switch (kind) {
    case MemberChange_Kind.ADD:
      // A learner that promotes itself is running when it gets its vote, so it can't cost the quorum.
      return member?.autoPromote ? undefined : additionError(view, member?.isLearner === true);
    case MemberChange_Kind.REMOVE:
      return removalError(view, member?.id ?? 0n);
    case MemberChange_Kind.PROMOTE:
      return notEnoughStartedError(listVoters(view), 1, 1);
    case MemberChange_Kind.UPDATE:
      return undefined;
    default:
      return unreachable(kind);
  }
}

/**
 * Returns an error if a learner is too far behind to be promoted. Members that raft doesn't know are checked by
 * `memberChangeError`.
 */
export function learnerNotReadyError({ self, status }: ClusterView, id: bigint): ConfetdError | undefined {
  const matchIndex = (memberId: bigint) => status.progress.find((member) => member.id === memberId)?.match;
  const match = matchIndex(id);
  if (match === undefined) return undefined;
  return match < (matchIndex(self) ?? 0) * LEARNER_READY_RATIO ? etcdError('learnerNotReady') : undefined;
}

/** The connected voters must be a quorum of the larger cluster. As in etcd, that includes a learner, as a future voter. */
function additionError(view: ClusterView, isLearner: boolean): ConfetdError | undefined {
  const voters = listVoters(view);
  // A single member couldn't grow otherwise.
  if (voters.length === 1) return undefined;
  const error = isLearner ? undefined : notEnoughStartedError(voters, 1, 0);
  if (error !== undefined) return error;
  return countConnected(view, voters) < quorum(voters.length + 1) ? etcdError('unhealthy') : undefined;
}

function removalError(view: ClusterView, id: bigint): ConfetdError | undefined {
  const { self, members } = view;
  if (members.find((member) => member.id === id)?.isLearner === true) return undefined;
  const voters = listVoters(view);
  const error = notEnoughStartedError(voters.filter((voter) => voter.id !== id));
  if (error !== undefined) return error;
  // Removing a member that is down doesn't reduce the number of connected ones.
  if (id !== self && view.activeSince(id) === undefined) return undefined;
  return countConnected(view, voters) - 1 < quorum(voters.length - 1) ? etcdError('unhealthy') : undefined;
}

function quorum(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

function listVoters({ members }: ClusterView): readonly Member[] {
  return members.filter(({ isLearner }) => !isLearner);
}

/**
 * Returns an error unless the started voters are a quorum after adding `added` members, `addedStarted` of which are
 * running.
 */
function notEnoughStartedError(
  voters: readonly Member[],
  added = 0,
  addedStarted = 0,
): ConfetdError | undefined {
  const started = voters.filter(isStarted).length + addedStarted;
  return started < quorum(voters.length + added) ? etcdError('notEnoughStarted') : undefined;
}

/** Counts this member and those that have been connected for a while. */
function countConnected(view: ClusterView, voters: readonly Member[]): number {
  return voters.filter(({ id }) => {
    if (id === view.self) return true;
    const since = view.activeSince(id);
    return since !== undefined && since <= view.nowMs - HEALTHY_AFTER_MS;
  }).length;
}
