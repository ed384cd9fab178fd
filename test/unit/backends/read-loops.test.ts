import { expect, test, vi } from 'vitest';
import { ReadLoops } from '../../../src/backends/read-loops.ts';
import { REREAD_GAP_MS } from '../../../src/backends/source.ts';
import { sleep } from '../../../src/lib/io/clock.ts';
import { VirtualClock } from '../../sim/clock.ts';

const READ_MS = 10;
const RETRY_MS = 5_000;
const INTERVAL_MS = 60_000;
const { signal } = new AbortController();

/** Starts a loop whose reads are numbered from 1. */
function start(fails: (read: number) => boolean) {
  const clock = new VirtualClock();
  const loops = new ReadLoops(clock);
  const abort = new AbortController();
  const events: string[] = [];
  let reads = 0;
  void loops.run<number>(
    {
      read: async () => {
        reads++;
        await sleep(clock, READ_MS);
        if (fails(reads)) throw new Error(`${reads} failed`);
        return reads;
      },
      describe: () => 'connected',
      deliver: (read, followsOutage) =>
        events.push(`${read} ${followsOutage ? 'after an outage' : 'delivered'}`),
      untilDue: (_read, idle) => sleep(clock, INTERVAL_MS, idle),
      retryDelayMs: () => RETRY_MS,
    },
    { connected: (text) => events.push(text), disconnected: (text) => events.push(text) },
    abort.signal,
  );
  return { clock, loops, abort, events, reads: () => reads };
}

test('callers share one successful read that begins after their request', async () => {
  const { clock, loops, reads } = start((read) => read === 2);
  const answered = vi.fn();
  const requests = [1, 2].map(() => loops.request(signal).then(answered));
  await clock.advance(2 * REREAD_GAP_MS);
  expect(reads()).toBe(2);
  expect(answered).not.toHaveBeenCalled();
  await clock.until(Promise.all(requests));
  expect(reads()).toBe(3);
});

test('steady requests cause only a few reads per second, also while the reads fail', async () => {
  const { clock, loops, reads } = start(() => true);
  for (let ms = 0; ms < 1_000; ms += 10) {
    await loops.request(AbortSignal.abort());
    await clock.advance(10);
  }
  expect(reads()).toBe(4);
});

test('each outage is reported once, and so is its end', async () => {
  const { clock, events } = start((read) => [1, 2, 5].includes(read));
  await clock.advance(3 * INTERVAL_MS);
  expect(events).toEqual([
    '1 failed',
    'connected',
    '3 after an outage',
    '4 delivered',
    '5 failed',
    'connected',
    '6 after an outage',
  ]);
});

test('a loop that is stopped during a read delivers nothing, and releases its callers', async () => {
  const { clock, loops, abort, events } = start(() => false);
  const request = loops.request(signal);
  abort.abort();
  await clock.until(request);
  expect(events).toEqual([]);
});
