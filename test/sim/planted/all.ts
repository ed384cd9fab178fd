import { acceptStaleAcknowledgement } from './accept-stale-acknowledgement.js';
import { acknowledgeBeforeSync } from './acknowledge-before-sync.js';
import { applyBeforeSync } from './apply-before-sync.js';
import { countLearner } from './count-learner.js';
import { countStall } from './count-stall.js';
import { dropSegmentEarly } from './drop-segment-early.js';
import { expireOnFollower } from './expire-on-follower.js';
import { goOnAfterFailedSync } from './go-on-after-failed-sync.js';
import { keepFailureSecret } from './keep-failure-secret.js';
import { letWipedMemberVote } from './let-wiped-member-vote.js';
import { readWithoutRound } from './read-without-round.js';
import { releaseSlotEarly } from './release-slot-early.js';
import { reuseReadContext } from './reuse-read-context.js';
import { showHalfAnEntry } from './show-half-an-entry.js';
import { skipVoteSync } from './skip-vote-sync.js';
import { snapshotWithoutConfiguration } from './snapshot-without-configuration.js';
import { trustOldKeys } from './trust-old-keys.js';
import type { Planted } from './types.js';

/** Bugs that lose data, or that change too many hosts. The simulator must find each of them. */
export const PLANTED: readonly Planted[] = [
  acknowledgeBeforeSync,
  skipVoteSync,
  applyBeforeSync,
  goOnAfterFailedSync,
  dropSegmentEarly,
  acceptStaleAcknowledgement,
  countLearner,
  readWithoutRound,
  reuseReadContext,
  snapshotWithoutConfiguration,
  letWipedMemberVote,
  expireOnFollower,
  countStall,
  showHalfAnEntry,
  releaseSlotEarly,
  trustOldKeys,
  keepFailureSecret,
];
