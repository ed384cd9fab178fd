import { type ConfetdError, etcdError, unreachable } from '../../../lib/index.js';
import { type MemberChange, MemberChange_Kind } from '../../../proto/generated/member.js';
import { isStarted, type Member } from '../../cluster/index.js';
import type { RaftStatus } from '../../raft/index.js';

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
 * strict-reconfig-check); undefined if the change may begin. Unlike in etcd, a learner can be added while a voter is
 * down: it doesn't count for the quorum until it is promoted, so the replacement of a dead member can be added before
 * that member is removed.
 */
export function strictReconfigError(
  view: ClusterView,
  { kind, member }: MemberChange,
): ConfetdError | undefined {
  switch (kind) {
    case MemberChange_Kind.ADD:
      return member?.isLearner === true ? undefined : additionError(view);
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

function additionError(view: ClusterView): ConfetdError | undefined {
  const voters = listVoters(view);
  const isSecondMember = voters.length === 1 && voters.every(isStarted);
  if (!isSecondMember) {
    const error = notEnoughStartedError(voters, 1, 0);
    if (error !== undefined) return error;
  }
  return countConnected(view, voters) < voters.length ? etcdError('unhealthy') : undefined;
}

function removalError(view: ClusterView, id: bigint): ConfetdError | undefined {
  const { self, members } = view;
  if (members.find((member) => member.id === id)?.isLearner === true) return undefined;
  const voters = listVoters(view);
  const error = notEnoughStartedError(voters.filter((voter) => voter.id !== id));
  if (error !== undefined) return error;
  // Removing a member that is down doesn't reduce the number of connected ones.
  if (id !== self && view.activeSince(id) === undefined) return undefined;
  const quorumAfter = 1 + Math.floor((voters.length - 1) / 2);
  return countConnected(view, voters) - 1 < quorumAfter ? etcdError('unhealthy') : undefined;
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
  const quorum = Math.floor((voters.length + added) / 2) + 1;
  const started = voters.filter(isStarted).length + addedStarted;
  return started < quorum ? etcdError('notEnoughStarted') : undefined;
}

/** Counts this member and those that have been connected for a while. */
function countConnected(view: ClusterView, voters: readonly Member[]): number {
  return voters.filter(({ id }) => {
    if (id === view.self) return true;
    const since = view.activeSince(id);
    return since !== undefined && since <= view.nowMs - HEALTHY_AFTER_MS;
  }).length;
}
