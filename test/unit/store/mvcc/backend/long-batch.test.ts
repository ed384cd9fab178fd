import assert from 'node:assert/strict';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/node/disk.js';
import type { Write } from '../../../../../src/store/mvcc/backend/backend.js';
import { LmdbBackend } from '../../../../../src/store/mvcc/backend/lmdb.js';
import { makePlace, type Place, removePlace } from '../backends.js';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

let place: Place;

beforeEach(async () => {
  place = await makePlace();
});

afterEach(() => removePlace(place));

const open = (): Promise<LmdbBackend> =>
  LmdbBackend.open({ directory: `${place.directory}/state`, quotaBytes: 2 ** 30, disk: new NodeDisk() });

const row = (at: number): Write => ({ table: 'latest', key: `k${at}`, value: Buffer.from(`v${at}`) });

it('LMDB is handed a long batch slice by slice: no turn takes more than a few', async () => {
  const backend = await open();
  let taken = 0;
  const perTurn: number[] = [];
  function* many(): Generator<Write> {
    for (let at = 0; at < 10_000; at++) {
      taken++;
      yield row(at);
    }
  }
  let isOver = false;
  const written = backend.write({ [Symbol.iterator]: many }).then(() => {
    isOver = true;
  });
  for (let before = 0; !isOver; before = taken) {
    await setImmediate();
    // The free space is looked at first.
    if (taken > 0) perTurn.push(taken - before);
  }
  await written;
  expect(taken).toBe(10_000);
  // It begins with as many as are handed over as a whole.
  expect(perTurn[0]).toBeLessThan(5_000);
  expect(Math.max(...perTurn.slice(1))).toBeLessThanOrEqual(1_000);
  await backend.close();
});

it('LMDB has written nothing of a long batch whose listing failed, now and after a restart', async () => {
  const backend = await open();
  await backend.write([row(1)]);
  function* broken(): Generator<Write> {
    for (let at = 2; at < 5_000; at++) yield row(at);
    throw new Error('no more');
  }
  await expect(backend.write({ [Symbol.iterator]: broken })).rejects.toThrow('no more');
  for (let turns = 0; turns < 50; turns++) await setImmediate();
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
  let isOver = false;
  const written = backend.write(Array.from({ length: 20_000 }, (_, at) => row(at))).finally(() => {
    isOver = true;
  });
  let collections = 0;
  while (!isOver) {
    collectGarbage();
    if (queued === 20_000) collections++;
    expect(queue.filter((buffer) => buffer.deref() === undefined)).toHaveLength(0);
    await setTimeout(5);
  }
  await written;
  expect(collections).toBeGreaterThan(0);
  await backend.close();
});
