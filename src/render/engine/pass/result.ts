import type { Reason } from '../core/reasons.js';
import type { Due } from '../target/due.js';
import type { PassOutcome } from '../target/history.js';
import type { Target } from '../target/target.js';
import type { Reloaded } from './activate/reload.js';
import type { PassContext } from './context.js';
import type { Swapped } from './facts.js';

/** The outcome of a pass for one target. */
export interface Result {
  readonly target: Target;
  readonly due: Due;
  readonly status: PassOutcome;
  /** Undefined if the file is up to date, or confetd is stopping. */
  readonly reason: Reason | undefined;
  /** Revision of the keys it was rendered from; 0 if it wasn't rendered. */
  readonly revision: number;
  /** Clock.monotonicMs() of the swap. */
  readonly swappedAtMs?: number | undefined;
  /** A swap that is reported once the service has taken the file. */
  readonly swapped?: Swapped | undefined;
  /** Milliseconds until the next attempt, if the file was postponed. */
  readonly postponedMs: number;
}

/** The outcome of a pass for a reload group. */
export interface PassResult {
  readonly results: readonly Result[];
  /** Undefined if none was due, or it was postponed. */
  readonly reloaded: Reloaded | undefined;
  /** Milliseconds until a pending reload may run; 0 if it wasn't postponed. */
  readonly postponedMs: number;
}

export const NO_RELOAD = { reloaded: undefined, postponedMs: 0 } as const;

export function resultOf(
  target: Target,
  due: Due,
  status: PassOutcome,
  more: Partial<Omit<Result, 'target' | 'due' | 'status'>> = {},
): Result {
  return { target, due, status, reason: undefined, revision: 0, postponedMs: 0, ...more };
}

/** The results after the swaps of some targets were undone, or were interrupted. */
export function undone(
  results: readonly Result[],
  targets: ReadonlySet<Target>,
  reason: Reason,
  { stopping }: PassContext,
): readonly Result[] {
  const status = stopping.aborted ? 'stopped' : 'failed';
  return results.map((result) =>
    targets.has(result.target) ? { ...result, status, reason, swappedAtMs: undefined } : result,
  );
}

/** Whether a file could not be brought up to date, so that its atomic group can't be either. */
export function isObstacle({ status }: Result): boolean {
  return status !== 'written' && status !== 'in sync';
}
