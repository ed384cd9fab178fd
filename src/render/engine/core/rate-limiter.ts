/** How soon a group may reload again. All waiting happens before the swap, so that later changes join it. */
import { backoffMs } from '../../../lib/index.js';
import type { PendingReason, ReloadLoop } from './reasons.js';
import type { FileDiff, Policy } from './types.js';

/** Applies where nothing shows what a reload costs. It may be a restart, and systemd limits those. */
const DEFAULT_INTERVAL_MS = 1_000;
/** The interval at a pressure of 1, its maximum, and how often the pressure is measured meanwhile. */
const PRESSURE = { baseMs: 1_000, maxMs: 10_000, pollMs: 1_000 };
/** Reloads are delayed from the last of this many in a row that were each caused only by the one before. */
const LOOP_THRESHOLD = 5;
/**
 * This many more are allowed if each gives way to the next while its service is still being watched. The watch lasts so
 * long that any steady stream of changes falls into it.
 */
const MAX_OVERLAPS = 50;
const LOOP_BACKOFF = { initialMs: 2_000, maxMs: 60_000 };

/** Detects a reload that triggers itself, by changing keys that its files depend on. */
export interface LoopDetector {
  /** The last reload. It counts as running until its reconcile has ended. */
  readonly beganAtMs: number;
  readonly endedAtMs: number | undefined;
  /** Consecutive reloads that were caused only by the one before. One that has other causes too halves the count. */
  readonly count: number;
  /** Those that haven't been counted: see `MAX_OVERLAPS`. */
  readonly overlaps: number;
  readonly warning: ReloadLoop | undefined;
}

export const NO_LOOP: LoopDetector = {
  beganAtMs: Number.NEGATIVE_INFINITY,
  endedAtMs: Number.NEGATIVE_INFINITY,
  count: 0,
  overlaps: 0,
  warning: undefined,
};

export interface Delay {
  /** When to decide again. */
  readonly untilMs: number;
  readonly reason: PendingReason;
}

/** Returns undefined if a reload for these changes may begin now. `pressure`: see `Preparation` in service/. */
export function reloadDelay(
  changes: readonly FileDiff[],
  { minIntervalMs, reloadedAtMs }: Policy,
  pressure: number | undefined,
  loop: LoopDetector,
  nowMs: number,
): Delay | undefined {
  const isAdaptive = minIntervalMs === undefined && pressure !== undefined;
  const allowedAtMs =
    reloadedAtMs + (isAdaptive ? intervalAt(pressure) : (minIntervalMs ?? DEFAULT_INTERVAL_MS));
  const untilMs = Math.max(
    isAdaptive ? Math.min(allowedAtMs, nowMs + PRESSURE.pollMs) : allowedAtMs,
    loopEndsAtMs(loop, changes),
  );
  return untilMs > nowMs
    ? {
        untilMs,
        reason: loop.warning ?? { code: 'RateLimited', limit: isAdaptive ? 'oldWorkers' : undefined },
      }
    : undefined;
}

/** Reloads are free until old workers pile up. Then the interval grows steeply, so that their number levels off. */
function intervalAt(pressure: number): number {
  return pressure < 1 ? 0 : Math.min(PRESSURE.maxMs, PRESSURE.baseMs * pressure ** 4);
}

function loopEndsAtMs(loop: LoopDetector, changes: readonly FileDiff[]): number {
  const excess = loop.count + 1 - LOOP_THRESHOLD;
  if (excess < 0 || !isSelfTriggered(loop, changes)) return Number.NEGATIVE_INFINITY;
  return (loop.endedAtMs ?? loop.beganAtMs) + backoffMs(excess, LOOP_BACKOFF);
}

/** Sets the warning if a delay hasn't ended the loop. Under constant changes, another one arrives meanwhile. */
export function detectLoop(
  loop: LoopDetector,
  changes: readonly FileDiff[],
  { service }: Policy,
): LoopDetector {
  if (loop.warning !== undefined || loop.count < LOOP_THRESHOLD || !isSelfTriggered(loop, changes))
    return loop;
  return { ...loop, warning: { code: 'ReloadLoop', service, keys: changes[0]?.cause?.keys ?? [] } };
}

export function countReload(
  loop: LoopDetector,
  changes: readonly FileDiff[],
  beganAtMs: number,
  isOverlapped = false,
): LoopDetector {
  const isRelated = changes.some(({ cause }) => isDuring(loop, cause?.firstAtMs));
  if (!isRelated) return { ...NO_LOOP, beganAtMs, endedAtMs: undefined };
  const next = { ...loop, beganAtMs, endedAtMs: undefined };
  if (!isSelfTriggered(loop, changes)) return { ...next, count: Math.floor(loop.count / 2), overlaps: 0 };
  return isOverlapped && loop.overlaps < MAX_OVERLAPS
    ? { ...next, overlaps: loop.overlaps + 1 }
    : { ...next, count: loop.count + 1 };
}

/** Must be called before anybody learns of the reload, so that their responses don't count as caused by it. */
export function endReload(loop: LoopDetector, nowMs: number): LoopDetector {
  return loop.endedAtMs === undefined ? { ...loop, endedAtMs: nowMs } : loop;
}

function isSelfTriggered(loop: LoopDetector, changes: readonly FileDiff[]): boolean {
  return (
    changes.length > 0 &&
    changes.every(({ cause }) => isDuring(loop, cause?.firstAtMs) && isDuring(loop, cause?.lastAtMs))
  );
}

function isDuring({ beganAtMs, endedAtMs = beganAtMs }: LoopDetector, atMs: number | undefined): boolean {
  return atMs !== undefined && beganAtMs <= atMs && atMs <= endedAtMs;
}
