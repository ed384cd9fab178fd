/** Detects a task, such as a reload or a hook, that triggers itself by changing the keys that it runs for. */
import { type Backoff, backoffMs } from '../../lib/index.ts';

/** A task is delayed from the last of this many runs in a row that were each caused only by the one before. */
export const LOOP_THRESHOLD = 5;

/** Times are in terms of Clock.monotonicMs(). */
export interface Loop {
  /** The last run. */
  readonly beganAtMs: number;
  readonly endedAtMs: number | undefined;
  /** Consecutive runs that were caused only by the one before. One that has other causes too halves the count. */
  readonly count: number;
}

/** When the first and the last of some changes have arrived; undefined if they aren't changes of keys. */
export type LoopCause = { readonly firstAtMs: number; readonly lastAtMs: number } | undefined;

/** The count of the loop if a run begins for these causes. */
export function nextLoopCount(loop: Loop, causes: readonly LoopCause[]): number {
  if (isSelfTriggered(loop, causes)) return loop.count + 1;
  return isRelatedToLoop(loop, causes) ? Math.floor(loop.count / 2) : 0;
}

/** The earliest time for a run with these causes. */
export function loopEndsAtMs(loop: Loop, causes: readonly LoopCause[], backoff: Backoff): number {
  const excess = loop.count + 1 - LOOP_THRESHOLD;
  if (excess < 0 || !isSelfTriggered(loop, causes)) return Number.NEGATIVE_INFINITY;
  return (loop.endedAtMs ?? loop.beganAtMs) + backoffMs(excess, backoff);
}

/** Whether all of the changes have arrived during the last run. */
export function isSelfTriggered(loop: Loop, causes: readonly LoopCause[]): boolean {
  return (
    causes.length > 0 &&
    causes.every((cause) => isDuring(loop, cause?.firstAtMs) && isDuring(loop, cause?.lastAtMs))
  );
}

/** Whether any of them has. */
export function isRelatedToLoop(loop: Loop, causes: readonly LoopCause[]): boolean {
  return causes.some((cause) => isDuring(loop, cause?.firstAtMs));
}

function isDuring({ beganAtMs, endedAtMs = beganAtMs }: Loop, atMs: number | undefined): boolean {
  return atMs !== undefined && beganAtMs <= atMs && atMs <= endedAtMs;
}
