import { expect, test } from 'vitest';
import type { Clock } from '../../../../src/lib/io/clock.js';
import { Batcher, type Flushable } from '../../../../src/server/http/batcher.js';

test('many receivers are served over several turns, each once, and others that come meanwhile', async () => {
  let nowMs = 0;
  let turns = 0;
  const clock = {
    monotonicMs: () => nowMs,
    yield: async () => {
      turns++;
    },
  } as Clock;
  const waiting = new Batcher(clock);
  const served: number[] = [];
  const receivers = Array.from(
    { length: 10 },
    (_, number): Flushable => ({
      flush: () => {
        nowMs++;
        served.push(number);
        if (number === 3) waiting.add(late);
      },
    }),
  );
  let finish: () => void = () => {};
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const late: Flushable = { flush: () => finish() };
  for (const receiver of receivers) waiting.add(receiver);
  waiting.add(receivers[0] as Flushable);
  expect(served).toEqual([]);
  await finished;
  expect(served).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  // Two milliseconds in each.
  expect(turns).toBe(6);
});
