/** How soon a group may reload again. All waiting happens before the swap, so that later changes join it. */
import {
  isRelatedToLoop,
  isSelfTriggered,
  LOOP_THRESHOLD,
  type Loop,
  loopEndsAtMs,
  nextLoopCount,
} from '../../guards/index.js';
import type { ChangeFacts, PendingReason, ReloadLoop, ReloadSettings } from '../../model/index.js';

/** Applies where nothing shows what a reload costs. The reload may be a restart, and systemd limits those. */
const DEFAULT_INTERVAL_MS = 1_000;
/** The interval at a pressure of 1, its maximum, and how often the pressure is measured meanwhile. */
const PRESSURE = { baseMs: 1_000, maxMs: 10_000, pollMs: 1_000 };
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

/** Returns undefined if a reload for these changes may begin now. `pressure`: see `Preparation` in service/. */
export function reloadDelay(
  changes: readonly ChangeFacts[],
  { minIntervalMs, reloadedAtMs }: ReloadSettings,
  pressure: number | undefined,
  loop: LoopDetector,
  nowMs: number,
): Delay | undefined {
  const isAdaptive = minIntervalMs === undefined && pressure !== undefined;
  const allowedAtMs =
    reloadedAtMs + (isAdaptive ? intervalAt(pressure) : (minIntervalMs ?? DEFAULT_INTERVAL_MS));
  const untilMs = Math.max(
    isAdaptive ? Math.min(allowedAtMs, nowMs + PRESSURE.pollMs) : allowedAtMs,
    loopEndsAtMs(loop, causesOf(changes), LOOP_BACKOFF),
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
