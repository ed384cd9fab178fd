import { type Clock, sleep, withDeadline } from '../../lib/io/index.js';

const REST_MS = 50;

/** Asks again and again, and once more when the time is up or the signal aborts. Resolves with the last answer. */
export function waitUntil(
  isDone: () => Promise<boolean>,
  timeoutMs: number,
  clock: Clock,
  signal?: AbortSignal,
): Promise<boolean> {
  return withDeadline(clock, timeoutMs, signal, async (limit) => {
    while (!(await isDone())) {
      if (limit.aborted) return false;
      await sleep(clock, REST_MS, limit);
    }
    return true;
  });
}

/** Formats a duration for a sentence, such as `0.2 s`. */
export function seconds(ms: number): string {
  return `${Number((ms / 1000).toFixed(ms < 95 ? 2 : 1))} s`;
}
