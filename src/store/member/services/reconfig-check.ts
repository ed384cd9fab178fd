import type { ConfetdError } from '../../../lib/index.js';
import { etcdError, unreachable } from '../../../lib/index.js';
import { type MemberChange, MemberChange_Kind } from '../../../proto/generated/member.js';
import { isStarted, type Member } from '../../cluster/index.js';
import type { RaftStatus } from '../../raft/index.js';

/** As in etcd, a member counts as connected once its connection is this old. Milliseconds. */
const HEALTHY_AFTER_MS = 5_000;
/** The share of the leader's log that a learner must have before it can be promoted. */
const READY_SHARE = 0.9;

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
 * Why a leader refuses a change that would leave too few members for a quorum, or soon could (etcd's
 * strict-reconfig-check); undefined if the change may begin. Unlike in etcd, a learner can be added while a voter is
 * down: it doesn't count for the quorum until it is promoted, so the replacement of a dead member can be added before
 * that member is removed.
 */
export function quorumFault(view: ClusterView, { kind, member }: MemberChange): ConfetdError | undefined {
  switch (kind) {
    case MemberChange_Kind.ADD:
      return member?.isLearner === true ? undefined : additionFault(view);
    case MemberChange_Kind.REMOVE:
      return removalFault(view, member?.id ?? 0n);
    case MemberChange_Kind.PROMOTE:
      return enoughStarted(votersOf(view), 1, 1);
    case MemberChange_Kind.UPDATE:
      return undefined;
    default:
      return unreachable(kind);
  }
}

/** Why a learner can't be promoted yet. Members that raft doesn't know are checked elsewhere. */
export function learnerFault({ self, status }: ClusterView, id: bigint): ConfetdError | undefined {
  const matchOf = (wanted: bigint) => status.progress.find((member) => member.id === wanted)?.match;
  const match = matchOf(id);
  if (match === undefined) return undefined;
  return match < (matchOf(self) ?? 0) * READY_SHARE ? etcdError('learnerNotReady') : undefined;
}

function additionFault(view: ClusterView): ConfetdError | undefined {
  const voters = votersOf(view);
  const grows = voters.length === 1 && voters.every(isStarted);
  if (!grows) {
    const fault = enoughStarted(voters, 1, 0);
    if (fault !== undefined) return fault;
  }
  return connected(view, voters) < voters.length ? etcdError('unhealthy') : undefined;
}

function removalFault(view: ClusterView, id: bigint): ConfetdError | undefined {
  const { self, members } = view;
  if (members.find((member) => member.id === id)?.isLearner === true) return undefined;
  const voters = votersOf(view);
  const fault = enoughStarted(voters.filter((voter) => voter.id !== id));
  if (fault !== undefined) return fault;
  // Removing a member that is down doesn't reduce the number of connected ones.
  if (id !== self && view.activeSince(id) === undefined) return undefined;
  const quorumAfter = 1 + Math.floor((voters.length - 1) / 2);
  return connected(view, voters) - 1 < quorumAfter ? etcdError('unhealthy') : undefined;
}

function votersOf({ members }: ClusterView): readonly Member[] {
  return members.filter(({ isLearner }) => !isLearner);
}

/** Checks that the started voters are a quorum after adding `more` members, `moreStarted` of which are running. */
function enoughStarted(voters: readonly Member[], more = 0, moreStarted = 0): ConfetdError | undefined {
  const quorum = Math.floor((voters.length + more) / 2) + 1;
  const started = voters.filter(isStarted).length + moreStarted;
  return started < quorum ? etcdError('notEnoughStarted') : undefined;
}

/** Counts this member and those that have been connected for a while. */
function connected(view: ClusterView, voters: readonly Member[]): number {
  return voters.filter(({ id }) => {
    if (id === view.self) return true;
    const since = view.activeSince(id);
    return since !== undefined && since <= view.nowMs - HEALTHY_AFTER_MS;
  }).length;
}
