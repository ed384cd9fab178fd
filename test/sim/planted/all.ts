import {
  acknowledgeBeforeSync,
  applyBeforeSync,
  dropSegmentEarly,
  exposePartialEntry,
  ignoreFailedSync,
  skipVoteSync,
} from './durability.js';
import { HOOK_BUGS } from './hooks.js';
import { countStall, expireOnFollower } from './leases.js';
import { abandonRemovedMember, catchUpOnlyInMemory, serveBeforeCatchingUp } from './membership.js';
import type { PlantedBug } from './planted-bug.js';
import {
  acceptStaleAcknowledgement,
  countLearner,
  letWipedMemberVote,
  readWithoutRound,
  reuseReadContext,
  snapshotWithoutConfiguration,
} from './raft.js';
import { RENDERER_BUGS } from './renderer.js';
import { exemptNewHosts, hideRolloutFailure, releaseSlotEarly, renderStaleKeys } from './rollouts.js';
import { answerWithoutWaiting, leaveWithoutLooking } from './waits.js';
import { progressBeforeStart, progressOvertakesEvents } from './watches.js';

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
