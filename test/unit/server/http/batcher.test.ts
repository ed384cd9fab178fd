import { expect, test } from 'vitest';
import type { Clock } from '../../../../src/lib/io/clock.ts';
import { Batcher, type Flushable } from '../../../../src/server/http/batcher.ts';

test('flushes each item once over several iterations of the event loop, including items that are added meanwhile', async () => {
  let nowMs = 0;
  let iterations = 0;
  const clock = {
    monotonicMs: () => nowMs,
    yield: async () => {
      iterations++;
    },
  } as Clock;
  const batcher = new Batcher(clock);
  const flushed: number[] = [];
  const items = Array.from(
    { length: 10 },
    (_, number): Flushable => ({
      flush: () => {
        nowMs++;
        flushed.push(number);
        if (number === 3) batcher.add(late);
      },
    }),
  );
  let finish: () => void = () => {};
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const late: Flushable = { flush: () => finish() };
  for (const item of items) batcher.add(item);
  batcher.add(items[0] as Flushable);
  expect(flushed).toEqual([]);
  await finished;
  expect(flushed).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  // Each batch takes two milliseconds.
  expect(iterations).toBe(6);
});
