/** How soon a group may reload again. All waiting happens before the swap, so that later changes join it. */

import type { Pressure } from '../../../services/index.ts';
import {
  type ChangeFacts,
  isRelatedToLoop,
  isSelfTriggered,
  LOOP_THRESHOLD,
  type Loop,
  loopEndsAtMs,
  nextLoopCount,
  type PendingReason,
  type ReloadLoop,
  type ReloadSettings,
} from '../../model/index.ts';

/** Applies where nothing shows what a reload costs. The reload may be a restart, and systemd limits those. */
const DEFAULT_INTERVAL_MS = 1_000;
/** The interval at a pressure of 1, its maximum, and how often the pressure is measured meanwhile. */
const PRESSURE = { baseMs: 1_000, maxMs: 10_000, pollMs: 1_000 };
/** From this pressure on, drains wait like other changes, because a series of them would soon exhaust the memory. */
const MAX_LEVEL_FOR_DRAINS = 3;
const LOOP_BACKOFF = { initialMs: 2_000, maxMs: 60_000 };

/** Detects a reload that triggers itself. A reload counts as running until its reconcile has ended. */
export interface LoopDetector extends Loop {
  readonly warning: ReloadLoop | undefined;
}

export const NO_LOOP: LoopDetector = {
  beganAtMs: Number.NEGATIVE_INFINITY,
  endedAtMs: Number.NEGATIVE_INFINITY,
  count: 0,
  warning: undefined,
};

export interface Delay {
  /** When to decide again. */
  readonly untilMs: number;
  readonly reason: PendingReason;
}

/** Returns undefined if a reload for these changes may begin now. `isForDrain`: a drain waits for one of them. */
export function reloadDelay(
  changes: readonly ChangeFacts[],
  { minIntervalMs, reloadedAtMs }: ReloadSettings,
  pressure: Pressure | undefined,
  loop: LoopDetector,
  nowMs: number,
  isForDrain = false,
): Delay | undefined {
  const pollAtMs = nowMs + PRESSURE.pollMs;
  // The service has no room for another generation of workers. Even a drain has to wait until old ones exit.
  if (pressure?.isFull === true)
    return { untilMs: pollAtMs, reason: { code: 'RateLimited', limit: 'noRoom', setting: pressure.setting } };
  const isAdaptive = minIntervalMs === undefined && pressure !== undefined;
  // Old workers may exit at any time, which shortens the interval. So an adaptive delay is decided again at each poll.
  const allowedAtMs = isAdaptive
    ? Math.min(reloadedAtMs + intervalAt(pressure, isForDrain), pollAtMs)
    : reloadedAtMs + (minIntervalMs ?? DEFAULT_INTERVAL_MS);
  const untilMs = Math.max(allowedAtMs, loopEndsAtMs(loop, causesOf(changes), LOOP_BACKOFF));
  if (untilMs <= nowMs) return undefined;
  const cause = isAdaptive && pressure.level >= 1 && { limit: pressure.resource, setting: pressure.setting };
  return { untilMs, reason: loop.warning ?? { code: 'RateLimited', ...cause } };
}

/** Reloads are free until old workers pile up. Then the interval grows steeply, so that their number levels off. */
function intervalAt({ level }: Pressure, isForDrain: boolean): number {
  if (level < 1) return 0;
  if (isForDrain && level < MAX_LEVEL_FOR_DRAINS) return PRESSURE.baseMs;
  return Math.min(PRESSURE.maxMs, PRESSURE.baseMs * level ** 4);
}

/** Sets the warning if a delay hasn't ended the loop. Under constant changes, another one arrives meanwhile. */
export function detectLoop(
  loop: LoopDetector,
  changes: readonly ChangeFacts[],
  { service }: ReloadSettings,
): LoopDetector {
  if (loop.warning !== undefined || loop.count < LOOP_THRESHOLD || !isSelfTriggered(loop, causesOf(changes)))
    return loop;
  return { ...loop, warning: { code: 'ReloadLoop', service, keys: changes[0]?.cause?.keys ?? [] } };
}

export function countReload(
  loop: LoopDetector,
  changes: readonly ChangeFacts[],
  beganAtMs: number,
): LoopDetector {
  const causes = causesOf(changes);
  if (!isRelatedToLoop(loop, causes)) return { ...NO_LOOP, beganAtMs, endedAtMs: undefined };
  return { ...loop, beganAtMs, endedAtMs: undefined, count: nextLoopCount(loop, causes) };
}

/** Must be called before anybody learns of the reload, so that their responses don't count as caused by it. */
export function endReload(loop: LoopDetector, nowMs: number): LoopDetector {
  return loop.endedAtMs === undefined ? { ...loop, endedAtMs: nowMs } : loop;
}

function causesOf(changes: readonly ChangeFacts[]): readonly ChangeFacts['cause'][] {
  return changes.map(({ cause }) => cause);
}
