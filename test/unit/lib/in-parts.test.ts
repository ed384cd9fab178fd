import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { inParts } from '../../../src/lib/in-parts.js';

test('runs so many tasks at the same time and no more, and keeps the order of the results', async () => {
  let running = 0;
  let most = 0;
  const results = await inParts([3, 1, 2, 5, 4], 2, async (turns) => {
    most = Math.max(most, ++running);
    for (let turn = 0; turn < turns; turn++) await setImmediate();
    running--;
    return turns * 10;
  });
  expect([results, most]).toEqual([[30, 10, 20, 50, 40], 2]);
});

test('begins no other task after one has failed', async () => {
  const begun: number[] = [];
  const failing = inParts([1, 2, 3, 4, 5], 2, async (item) => {
    begun.push(item);
    await setImmediate();
    if (item === 1) throw new Error('no');
    await setImmediate();
  });
  await expect(failing).rejects.toThrow('no');
  for (let turn = 0; turn < 10; turn++) await setImmediate();
  expect(begun).toEqual([1, 2]);
});
