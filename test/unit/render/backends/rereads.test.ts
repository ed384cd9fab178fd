import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { Rereads } from '../../../../src/render/backends/rereads.js';
import { VirtualClock } from '../../../sim/clock.js';

test('callers share one successful read that begins after their request', async () => {
  const clock = new VirtualClock();
  const rereads = new Rereads(clock);
  const { signal } = new AbortController();
  const answered = vi.fn();
  await rereads.run(signal, async (loop) => {
    const earlier = loop.begin();
    const requests = [1, 2].map(() => rereads.request(signal).then(answered));
    earlier();
    await clock.until(loop.idle(() => new Promise(() => {})));
    // This read fails.
    loop.begin();
    await setImmediate();
    expect(answered).not.toHaveBeenCalled();
    loop.begin()();
    await Promise.all(requests);
  });
  expect(answered).toHaveBeenCalledTimes(2);
});

test('steady requests cause only a few reads per second, also while the reads fail', async () => {
  const clock = new VirtualClock();
  const rereads = new Rereads(clock);
  let reads = 0;
  void rereads.run(new AbortController().signal, async (loop) => {
    for (; ; reads++) {
      loop.begin();
      await loop.idle(() => new Promise(() => {}));
    }
  });
  for (let ms = 0; ms < 1_100; ms += 10) {
    await rereads.request(AbortSignal.abort());
    await clock.advance(10);
  }
  expect(reads).toBe(4);
});
