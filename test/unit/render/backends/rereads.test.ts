import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { Rereads } from '../../../../src/render/backends/rereads.js';

test('callers share one successful read that begins after their request', async () => {
  const rereads = new Rereads();
  const { signal } = new AbortController();
  const answered = vi.fn();
  await rereads.run(signal, async (loop) => {
    const earlier = loop.begin();
    const requests = [1, 2].map(() => rereads.request(signal).then(answered));
    earlier();
    await loop.idle(() => new Promise(() => {}));
    // This read fails.
    loop.begin();
    await setImmediate();
    expect(answered).not.toHaveBeenCalled();
    loop.begin()();
    await Promise.all(requests);
  });
  expect(answered).toHaveBeenCalledTimes(2);
});
