import { expect, test } from 'vitest';
import { type Clock, retryFor } from '../../../../src/lib/io/clock.ts';

/** Retries for 600 ms of virtual time something that exists from `readyAtMs` on. */
function retry(readyAtMs: number): Promise<number> {
  let nowMs = 0;
  const clock: Clock = {
    monotonicMs: () => nowMs,
    wallMs: () => nowMs,
    yield: async () => {},
    schedule(delayMs, task) {
      nowMs += delayMs;
      queueMicrotask(task);
      return { cancel() {} };
    },
  };
  return retryFor(clock, 600, async () => {
    if (nowMs < readyAtMs) throw new Error(`missing at ${nowMs}`);
    return nowMs;
  });
}

test('retryFor tries until the very end of its time, and then passes on the last error', async () => {
  expect([await retry(0), await retry(1), await retry(600)]).toEqual([0, 250, 600]);
  await expect(retry(601)).rejects.toThrow('missing at 600');
});
