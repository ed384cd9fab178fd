import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Mutex, mapConcurrently } from '../../../src/lib/concurrency.ts';

test('a mutex runs its tasks one at a time and in order, also after a failure', async () => {
  const mutex = new Mutex();
  const events: string[] = [];
  const task = (name: string) => async () => {
    events.push(`${name} starts`);
    await setImmediate();
    events.push(`${name} ends`);
    if (name === 'a') throw new Error('failed');
    return name;
  };
  const results = Promise.allSettled([mutex.run(task('a')), mutex.run(task('b'))]);
  await mutex.idle();
  expect(events).toEqual(['a starts', 'a ends', 'b starts', 'b ends']);
  expect(await results).toMatchObject([{ status: 'rejected' }, { value: 'b' }]);
});

test('mapConcurrently keeps to its limit, and to the order of the items', async () => {
  let running = 0;
  let peak = 0;
  const results = await mapConcurrently([3, 1, 2, 5, 4], 2, async (ticks) => {
    peak = Math.max(peak, ++running);
    for (let tick = 0; tick < ticks; tick++) await setImmediate();
    running--;
    return ticks * 10;
  });
  expect([results, peak]).toEqual([[30, 10, 20, 50, 40], 2]);
});

test('mapConcurrently starts no further task after a failure', async () => {
  const started: number[] = [];
  const failing = mapConcurrently([1, 2, 3, 4, 5], 2, async (item) => {
    started.push(item);
    await setImmediate();
    if (item === 1) throw new Error('failed');
    await setImmediate();
  });
  await expect(failing).rejects.toThrow('failed');
  for (let tick = 0; tick < 10; tick++) await setImmediate();
  expect(started).toEqual([1, 2]);
});
