import assert from 'node:assert/strict';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/fs/disk.js';
import type { Write } from '../../../../../src/store/mvcc/backend/backend.js';
import { LmdbBackend } from '../../../../../src/store/mvcc/backend/lmdb.js';
import { createTempDir, removeTempDir, type TempDir } from '../backends.js';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

let tempDir: TempDir;

beforeEach(async () => {
  tempDir = await createTempDir();
});

afterEach(() => removeTempDir(tempDir));

const open = (): Promise<LmdbBackend> =>
  LmdbBackend.open({ directory: `${tempDir.directory}/state`, quotaBytes: 2 ** 30, disk: new NodeDisk() });

const row = (at: number): Write => ({ table: 'latest', key: `k${at}`, value: Buffer.from(`v${at}`) });

it('a long batch is passed to LMDB in slices, a bounded number of rows per event loop iteration', async () => {
  const backend = await open();
  let consumed = 0;
  const perIteration: number[] = [];
  function* many(): Generator<Write> {
    for (let at = 0; at < 10_000; at++) {
      consumed++;
      yield row(at);
    }
  }
  let isDone = false;
  const written = backend.write({ [Symbol.iterator]: many }).then(() => {
    isDone = true;
  });
  for (let before = 0; !isDone; before = consumed) {
    await setImmediate();
    // The write checks the free space first.
    if (consumed > 0) perIteration.push(consumed - before);
  }
  await written;
  expect(consumed).toBe(10_000);
  // The first slice is larger than the others.
  expect(perIteration[0]).toBeLessThan(5_000);
  expect(Math.max(...perIteration.slice(1))).toBeLessThanOrEqual(1_000);
  await backend.close();
});

it('nothing of a long batch is written if iterating over it fails', async () => {
  const backend = await open();
  await backend.write([row(1)]);
  function* broken(): Generator<Write> {
    for (let at = 2; at < 5_000; at++) yield row(at);
    throw new Error('no more');
  }
  await expect(backend.write({ [Symbol.iterator]: broken })).rejects.toThrow('no more');
  for (let iterations = 0; iterations < 50; iterations++) await setImmediate();
  expect(backend.range('latest', { start: '', end: undefined, limit: 10 }).map(({ key }) => key)).toEqual([
    'k1',
  ]);
  await backend.close();
});

it('the memory in which a batch is queued is kept until LMDB has written the batch', async () => {
  const backend = await open();
  // lmdb copies each key into its queue with this undeclared function.
  const { allDbs } = (await import('lmdb')) as unknown as {
    allDbs: Map<string, { writeKey: (key: string, target: Buffer, start: number) => number }>;
  };
  const table = allDbs.get('state-latest');
  assert(table !== undefined);
  const { writeKey } = table;
  const queue: WeakRef<ArrayBufferLike>[] = [];
  let queued = 0;
  table.writeKey = (key, target, start) => {
    if (queued++ % 100 === 0) queue.push(new WeakRef(target.buffer));
    return writeKey(key, target, start);
  };
  let isDone = false;
  const written = backend.write(Array.from({ length: 20_000 }, (_, at) => row(at))).finally(() => {
    isDone = true;
  });
  let collections = 0;
  while (!isDone) {
    collectGarbage();
    if (queued === 20_000) collections++;
    expect(queue.filter((buffer) => buffer.deref() === undefined)).toHaveLength(0);
    await setTimeout(5);
  }
  await written;
  expect(collections).toBeGreaterThan(0);
  await backend.close();
});
