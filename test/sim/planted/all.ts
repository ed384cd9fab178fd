import {
  acknowledgeBeforeSync,
  applyBeforeSync,
  dropSegmentEarly,
  exposePartialEntry,
  ignoreFailedSync,
  skipVoteSync,
} from './durability.ts';
import { HOOK_BUGS } from './hooks.ts';
import { countStall, expireOnFollower } from './leases.ts';
import { abandonRemovedMember, catchUpOnlyInMemory, serveBeforeCatchingUp } from './membership.ts';
import type { PlantedBug } from './planted-bug.ts';
import {
  acceptStaleAcknowledgement,
  countLearner,
  letWipedMemberVote,
  readWithoutRound,
  reuseReadContext,
  snapshotWithoutConfiguration,
} from './raft.ts';
import { RENDERER_BUGS } from './renderer.ts';
import { exemptNewHosts, hideRolloutFailure, releaseSlotEarly, renderStaleKeys } from './rollouts.ts';
import { answerWithoutWaiting, leaveWithoutLooking } from './waits.ts';
import { progressBeforeStart, progressOvertakesEvents } from './watches.ts';

/** Bugs that lose data or reloads, or that change too many hosts. The simulator must find each of them. */
export const PLANTED_BUGS: readonly PlantedBug[] = [
  acknowledgeBeforeSync,
  skipVoteSync,
  applyBeforeSync,
  ignoreFailedSync,
  dropSegmentEarly,
  acceptStaleAcknowledgement,
  countLearner,
  readWithoutRound,
  reuseReadContext,
  snapshotWithoutConfiguration,
  letWipedMemberVote,
  serveBeforeCatchingUp,
  catchUpOnlyInMemory,
  abandonRemovedMember,
  expireOnFollower,
  countStall,
  exposePartialEntry,
  progressBeforeStart,
  progressOvertakesEvents,
  releaseSlotEarly,
  renderStaleKeys,
  hideRolloutFailure,
  answerWithoutWaiting,
  leaveWithoutLooking,
  exemptNewHosts,
  ...RENDERER_BUGS,
  ...HOOK_BUGS,
];
