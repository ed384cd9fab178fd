import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import {
  BackendFullError,
  type RowRange,
  type TableName,
  type Write,
} from '../../../../../src/store/mvcc/backend/backend.ts';
import { CachedBackend } from '../../../../../src/store/mvcc/backend/cached-backend.ts';
import { VirtualClock } from '../../../../sim/clock.ts';
import { MemoryBackend } from '../../../../support/memory-backend.ts';
import { repeats } from '../../../../support/nightly.ts';
import { openStore, put, query } from '../harness.ts';
import { ALL, keyOf, rowsOf } from './databases.ts';

/** A backend whose batch advances only when the test says so, which lets reads come between all of its stages. */
class SteppedBackend extends MemoryBackend {
  #stages: AsyncGenerator<void, void, boolean> | undefined;

  override write(writes: Iterable<Write>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#stages = this.#run(writes, resolve, reject);
    });
  }

  /** Takes one row, commits, or reports the result. With `isFull`, a batch fails if it is about to commit. */
  async step(isFull: boolean): Promise<void> {
    await this.#stages?.next(isFull);
  }

  async *#run(
    writes: Iterable<Write>,
    resolve: () => void,
    reject: (error: Error) => void,
  ): AsyncGenerator<void, void, boolean> {
    const taken: Write[] = [];
    let isFull = false;
    for (const write of writes) {
      taken.push(write);
      isFull = yield;
    }
    if (!isFull) await super.write(taken);
    yield;
    if (isFull) reject(new BackendFullError());
    else resolve();
  }
}

// Few keys, among them direct successors, so that spans touch and overlap.
const key = fc.constantFrom('\0', 'a', 'a\0', 'a\0\0', 'ab', 'b', 'b\0', 'c', 'd', 'e', '\xff', '\xff\xff');
const table = fc.constantFrom<TableName>('latest', 'latest', 'latest', 'latest', 'leases', 'past');
const rarely = fc.nat(5).map((number) => number === 0);
const write = fc.record({
  table,
  key,
  value: fc.option(
    fc.string({ maxLength: 2 }).map((text) => Buffer.from(text)),
    { nil: undefined, freq: 3 },
  ),
});
const range = fc.record({
  start: fc.oneof(key, fc.constant('')),
  end: fc.option(key, { nil: undefined }),
  limit: fc.constantFrom(0, 1, 2, 3, 100),
  keysOnly: rarely,
  reverse: rarely,
});
const step = fc.oneof(
  { weight: 4, arbitrary: fc.record({ get: key, table }) },
  { weight: 6, arbitrary: fc.record({ range, table }) },
  { weight: 2, arbitrary: fc.record({ batch: fc.array(write, { minLength: 1, maxLength: 3 }) }) },
  { weight: 8, arbitrary: fc.record({ isFull: rarely }) },
  { weight: 1, arbitrary: fc.record({ waitMs: fc.constant(2_000) }) },
);

test('every read equals that of the backend, at each stage of batches that commit, fail and are retried', async () => {
  const initial = fc.array(write, { maxLength: 20 });
  const steps = fc.array(step, { maxLength: 150, size: 'max' });
  const property = fc.property(initial, steps, fc.constantFrom(1_500, 1e6), async (rows, all, maxBytes) => {
    const [backend, clock] = [new SteppedBackend(), new VirtualClock()];
    await MemoryBackend.prototype.write.call(backend, rows);
    const cached = new CachedBackend(backend, clock, maxBytes);
    let isWriting = false;
    const writeUntilItFits = (batch: Write[]): Promise<unknown> =>
      cached.write(batch).then(
        () => (isWriting = false),
        () => writeUntilItFits(batch),
      );
    for (const next of all) {
      if ('get' in next) expect(cached.get(next.table, next.get)).toEqual(backend.get(next.table, next.get));
      else if ('range' in next)
        expect(cached.range(next.table, next.range)).toEqual(backend.range(next.table, next.range));
      else if ('isFull' in next) await backend.step(next.isFull);
      else if ('waitMs' in next) await clock.advance(next.waitMs);
      else if (!isWriting) {
        isWriting = true;
        void writeUntilItFits(next.batch);
      }
    }
    // Two sweeps drop every span. The timer stops only if the count of bytes has then returned to zero.
    await clock.advance(10_000);
    expect(clock.idleMs).toBe(Number.POSITIVE_INFINITY);
  });
  await fc.assert(property, { numRuns: repeats(2_000) });
});

/** A cache in front of rows with even numbers. `reads` counts the reads that reach the backend during `work`. */
async function cacheOf(rows: number, maxBytes?: number) {
  const [backend, clock] = [new MemoryBackend(), new VirtualClock()];
  await backend.write(rowsOf(rows, 100));
  const spies = [vi.spyOn(backend, 'get'), vi.spyOn(backend, 'range')];
  const reads = (work: () => unknown): number => {
    for (const spy of spies) spy.mockClear();
    work();
    return spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0);
  };
  const cached = new CachedBackend(backend, clock, maxBytes);
  /** Reads pages of ten rows as a client does, with a further row that shows whether there are more. */
  const scan = (): void => {
    for (let row = 0; row < rows; row += 10)
      cached.range('latest', {
        start: row === 0 ? '' : `${keyOf(2 * row - 2)}\0`,
        end: undefined,
        limit: 11,
      });
  };
  return { backend, cached, clock, reads, scan };
}

test('remembers rows, missing keys and empty ranges', async () => {
  const { cached, reads } = await cacheOf(10);
  const empty: RowRange = { start: `${keyOf(2)}/`, end: `${keyOf(2)}0`, limit: 8 };
  const read = () => [
    cached.get('latest', keyOf(2)),
    cached.get('latest', keyOf(3)),
    cached.range('latest', empty),
  ];
  expect([reads(read), reads(read)]).toEqual([3, 0]);
});

test('answers a scan with overlapping pages again, and any read within it', async () => {
  const { cached, reads, scan } = await cacheOf(100);
  expect([reads(scan), reads(scan)]).toEqual([10, 0]);
  expect(reads(() => [cached.range('latest', { ...ALL, keysOnly: true }), cached.get('latest', 'z')])).toBe(
    0,
  );
});

test('a write costs the next scan only the page with its key', async () => {
  const { cached, reads, scan } = await cacheOf(100);
  scan();
  await cached.write([{ table: 'latest', key: keyOf(90), value: Buffer.from('new') }]);
  expect([reads(scan), reads(scan)]).toEqual([1, 0]);
});

test('a scan that is larger than the cache stays out of it, apart from its beginning, and displaces nothing', async () => {
  const { cached, reads, scan } = await cacheOf(1_000, 10_000);
  const get = () => cached.get('latest', keyOf(1_000));
  get();
  expect([reads(scan), reads(scan), reads(get)]).toEqual([100, 98, 0]);
});

test('keeps what is read regularly, drops the rest, and has no timer when it is empty', async () => {
  const { cached, clock, reads } = await cacheOf(10);
  const [hot, cold] = [() => cached.get('latest', keyOf(0)), () => cached.get('latest', keyOf(2))];
  hot();
  cold();
  for (let second = 0; second < 10; second++) {
    await clock.advance(1_000);
    expect(reads(hot)).toBe(0);
  }
  expect(reads(cold)).toBe(1);
  await clock.advance(10_000);
  const schedule = vi.spyOn(clock, 'schedule');
  await clock.advance(60_000);
  expect(schedule).not.toHaveBeenCalled();
  expect(reads(hot)).toBe(1);
});

test('after it is closed, reads reach the backend, which refuses them', async () => {
  const { cached, reads, scan } = await cacheOf(10);
  scan();
  await cached.close();
  expect([reads(scan), reads(scan)]).toEqual([1, 1]);
});

test('the hash notices a row that has changed on the disk, although the cache has it', async () => {
  const [backend, clock] = [new MemoryBackend(), new VirtualClock()];
  const store = openStore(new CachedBackend(backend, clock), clock);
  put(store, 'key', 'right');
  await store.flush();
  await store.range(query('', '\0'));
  const before = await clock.until(store.hash(0));
  const damaged = Buffer.from(backend.get('latest', 'key') ?? '');
  damaged.write('wrong', damaged.indexOf('right'));
  await backend.write([{ table: 'latest', key: 'key', value: damaged }]);
  expect(await clock.until(store.hash(0))).not.toEqual(before);
});
