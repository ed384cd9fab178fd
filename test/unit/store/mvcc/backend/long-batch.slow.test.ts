import { statSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Write } from '../../../../../src/store/mvcc/backend/backend.ts';
import { ALL, createDatabase, rowsOf } from './databases.ts';

const row = (at: number, bytes = 5): Write => ({
  table: 'latest',
  key: `k${at}`,
  value: Buffer.alloc(bytes),
});

test.each([
  { rows: 20_000, bytes: 5, most: 1_100 },
  { rows: 100, bytes: 200_000, most: 10 },
])('a batch of $rows rows of $bytes bytes is consumed in small slices', async ({ rows, bytes, most }) => {
  const backend = await (await createDatabase()).open();
  let consumed = 0;
  let inThisTask = 0;
  let mostInOneTask = 0;
  function* many(): Generator<Write> {
    for (; consumed < rows; consumed++) {
      if (inThisTask++ === 0) process.nextTick(() => (inThisTask = 0));
      mostInOneTask = Math.max(mostInOneTask, inThisTask);
      yield row(consumed, bytes);
    }
  }
  const written = backend.write(many());
  await setImmediate();
  expect(consumed).toBeLessThan(rows);
  await written;
  expect(mostInOneTask).toBeLessThanOrEqual(most);
  expect(backend.range('latest', { ...ALL, keysOnly: true })).toHaveLength(rows);
});

test('nothing of a long batch is written if iterating over it fails', async () => {
  const { open } = await createDatabase([row(1)]);
  const backend = await open();
  function* broken(): Generator<Write> {
    for (let at = 2; at < 5_000; at++) yield row(at, 2_000);
    throw new Error('no more');
  }
  await expect(backend.write(broken())).rejects.toThrow('no more');
  // A further batch must not commit the slices that the writing thread has received.
  await expect(backend.write([row(0)])).rejects.toThrow('no more');
  expect(backend.range('latest', ALL).map(({ key }) => key)).toEqual(['k1']);
  await backend.close();
  expect((await open()).range('latest', ALL).map(({ key }) => key)).toEqual(['k1']);
});

test('a long batch leaves no long write-ahead log behind', async () => {
  const { open, path } = await createDatabase();
  await (await open()).write(rowsOf(2_000, 10_000));
  expect(statSync(`${path}-wal`).size).toBeLessThan(5_000_000);
});
