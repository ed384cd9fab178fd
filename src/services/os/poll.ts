import { type Clock, sleep, withDeadline } from '../../lib/io/index.ts';

const POLL_INTERVAL_MS = 50;

/**
 * Polls `condition` until it is true, and one last time at the timeout or when the signal aborts. Resolves with its
 * last value.
 */
export function pollUntil(
  condition: () => Promise<boolean>,
  timeoutMs: number,
  clock: Clock,
  signal?: AbortSignal,
  intervalMs = POLL_INTERVAL_MS,
): Promise<boolean> {
  return withDeadline(clock, timeoutMs, signal, async (deadline) => {
    while (!(await condition())) {
      if (deadline.aborted) return false;
      await sleep(clock, intervalMs, deadline);
    }
    return true;
  });
}
