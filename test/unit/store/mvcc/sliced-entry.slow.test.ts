import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { runToCompletion, type Sliced } from '../../../../src/lib/sliced.ts';
import {
  type Row,
  type RowRange,
  TABLES,
  type TableName,
} from '../../../../src/store/mvcc/backend/backend.ts';
import type { Store } from '../../../../src/store/mvcc/store.ts';
import type { RangeResult, WatchSpec } from '../../../../src/store/mvcc/types.ts';
import type { WriteTxn } from '../../../../src/store/mvcc/write-txn.ts';
import { currentPair } from '../../../support/current-pair.ts';
import { MemoryBackend } from '../../../support/memory-backend.ts';
import { entry, openStore, put, query, Recorder, remove, show, slicedEntry } from './harness.ts';

const all = query('', '\0');
const watchAll: WatchSpec = { key: '', end: '\0', startRevision: 0, noPut: false, noDelete: false };
const name = (at: number): string => `k${String(at).padStart(5, '0')}`;

function fill(store: Store, count: number, lease = 0n): void {
  entry(store, (txn) => {
    for (let at = 0; at < count; at++) txn.put(name(at), Buffer.from(`v${at}`), lease);
  });
}

async function pairs(store: Store, revision = 0): Promise<string[]> {
  const { kvs } = await store.range(query('', '\0', { revision }));
  return kvs.map(show);
}

/** Every row of every table, as the backend has it. */
function dumpRows(backend: MemoryBackend): string[] {
  return TABLES.flatMap((table) =>
    backend
      .range(table, { start: '', end: undefined, limit: 1e6 })
      .map(
        ({ key, value }) => `${table} ${Buffer.from(key, 'latin1').toString('hex')} ${value.toString('hex')}`,
      ),
  );
}

/** A store with ten keys under a lease, and an unfinished entry that has deleted some of them and put another. */
function halfWay(sliceRows = 2) {
  const backend = new MemoryBackend({ writing: () => setImmediate() });
  const store = openStore(backend, undefined, sliceRows);
  fill(store, 10, 5n);
  const txn = store.beginSliced();
  const work = function* (): Sliced<void> {
    txn.put('a', Buffer.from('new'), 7n);
    txn.table('leases').put('\0\0\0\0\0\0\0\u0007', Buffer.from('row'));
    yield* txn.deleteRange(name(2), name(9));
    yield* txn.writeEventRows();
  };
  const slices = work();
  slices.next();
  slices.next();
  const finish = (): void => {
    runToCompletion(slices);
    txn.end(store.applied.index + 1, 1);
  };
  return { backend, store, txn, finish };
}

describe('an entry in slices', () => {
  test('is invisible until it ends, and then visible at one revision', async () => {
    const { store, finish } = halfWay();
    const before = await pairs(store);
    const hash = await store.hash(0);
    expect(before).toHaveLength(10);
    expect(store.revision).toBe(2);
    expect(store.applied.index).toBe(1);
    expect(currentPair(store, 'a')).toBeUndefined();
    expect(currentPair(store, name(3))?.value.toString()).toBe('v3');
    expect(store.leaseKeys(5n)).toHaveLength(10);
    expect(store.leaseKeys(7n)).toEqual([]);
    expect(store.table('leases').get('\0\0\0\0\0\0\0\u0007')).toBeUndefined();
    expect(store.table('leases').range({ start: '', end: undefined, limit: 10 })).toEqual([]);
    expect(() => store.checkRevision(3)).toThrow('future revision');
    expect(await store.hash(0)).toEqual(hash);
    finish();
    expect(store.revision).toBe(3);
    expect(store.applied.index).toBe(2);
    expect(await pairs(store)).toEqual(['a=new 3/3/1', ...before.filter((_, at) => at < 2 || at === 9)]);
    expect(await pairs(store, 2)).toEqual(before);
    expect(store.leaseKeys(5n)).toEqual([name(0), name(1), name(9)]);
    expect(store.leaseKeys(7n)).toEqual(['a']);
    expect(store.table('leases').get('\0\0\0\0\0\0\0\u0007')?.toString()).toBe('row');
  });

  test('sees its own writes', async () => {
    const { txn, finish } = halfWay(100);
    expect(txn.get('a')?.value.toString()).toBe('new');
    expect(runToCompletion(txn.range(all)).kvs.map(({ key }) => key)).toEqual([
      'a',
      name(0),
      name(1),
      name(9),
    ]);
    expect(runToCompletion(txn.range(query('', '\0', { countOnly: true }))).count).toBe(4);
    expect(runToCompletion(txn.range(query('', '\0', { revision: 2 }))).kvs).toHaveLength(10);
    expect(txn.rangeSingleKey(query(name(3))).kvs).toEqual([]);
    expect(txn.revision).toBe(3);
    expect(() => finish()).not.toThrow();
  });

  test('does not affect a read that began before it', async () => {
    const store = openStore(undefined, undefined, 100);
    fill(store, 3_000);
    const before = await pairs(store);
    const reading = store.range(all);
    expect(reading).toBeInstanceOf(Promise);
    await slicedEntry(
      store,
      (txn) => txn.deleteRange(name(0), name(2_990)),
      () => setImmediate(),
    );
    expect((await reading).kvs.map(show)).toEqual(before);
    expect(await pairs(store)).toHaveLength(10);
  });

  test('is delivered once and completely, also to watchers that are created meanwhile', async () => {
    const { store, finish } = halfWay();
    const [early, late, replaying] = [new Recorder(), new Recorder(), new Recorder()];
    store.watch(watchAll, early);
    await setImmediate();
    store.watch(watchAll, late);
    store.watch({ ...watchAll, startRevision: 1 }, replaying);
    await setImmediate();
    await setImmediate();
    expect([early.revisions, late.revisions]).toEqual([[], []]);
    finish();
    await Promise.all([early.has(1), late.has(1), replaying.has(2)]);
    expect(early.revisions).toEqual([3]);
    expect(early.events).toHaveLength(8);
    expect(late.events).toEqual(early.events);
    expect(replaying.revisions).toEqual([2, 3]);
    expect(replaying.events.slice(10)).toEqual(early.events);
  });

  test("isn't in a copy or a flush that is made before it ends", async () => {
    const { store, backend, finish } = halfWay();
    const before = await pairs(store);
    const copy = await store.copy();
    const other = openStore(await MemoryBackend.import(copy.chunks()));
    expect(other.applied.index).toBe(1);
    expect(await pairs(other)).toEqual(before);
    expect(store.flushedIndex).toBe(1);
    finish();
    await store.flush();
    expect(store.flushedIndex).toBe(2);
    expect(await pairs(openStore(backend))).toHaveLength(4);
  });

  test('is abandoned when the state is replaced, and leaves no trace in either state', async () => {
    const { store, txn, backend } = halfWay();
    const leader = openStore();
    for (let at = 0; at < 5; at++) put(leader, `leader${at}`);
    const copy = await leader.copy();
    await store.restore(await MemoryBackend.import(copy.chunks()));
    expect(txn.isAbandoned).toBe(true);
    expect(() => txn.end(2, 1)).toThrow();
    expect(await pairs(store)).toEqual(await pairs(leader));
    expect(store.applied.index).toBe(5);
    put(store, 'on');
    await slicedEntry(store, (next) => next.deleteRange('leader1', 'leader4'));
    expect((await pairs(store)).map((pair) => pair.split('=')[0])).toEqual(['leader0', 'leader4', 'on']);
    expect(backend.get('latest', 'a')).toBeUndefined();
  });

  test.each(['stopWithoutFlush', 'close'] as const)(
    'is abandoned by %s, and replaying it yields the same bytes as an uninterrupted run',
    async (end) => {
      const { store, backend, txn } = halfWay();
      await store[end]();
      expect(txn.isAbandoned).toBe(true);
      const again = openStore(backend);
      const uninterrupted = new MemoryBackend();
      const other = openStore(uninterrupted);
      for (const replica of [again, other]) {
        if (replica.applied.index === 0) fill(replica, 10, 5n);
        entry(replica, (next) => {
          next.put('a', Buffer.from('new'), 7n);
          runToCompletion(next.deleteRange(name(2), name(9)));
        });
        await replica.flush();
      }
      expect(dumpRows(backend)).toEqual(dumpRows(uninterrupted));
    },
  );

  test('prevents other entries from beginning', () => {
    const { store, finish } = halfWay();
    expect(() => store.begin()).toThrow('the previous entry has not ended');
    expect(() => store.beginSliced()).toThrow('the previous entry has not ended');
    finish();
    put(store, 'b');
    expect(store.revision).toBe(4);
  });

  test('runs concurrently with compaction, which keeps the versions that it reads', async () => {
    const store = openStore(undefined, undefined, 3);
    for (let round = 0; round < 4; round++) fill(store, 30);
    entry(store, (txn) => void txn.compact(4));
    const read: RangeResult[] = [];
    await slicedEntry(
      store,
      function* (txn) {
        yield* txn.deleteRange(name(5), name(25));
        read.push(yield* txn.range(query('', '\0', { revision: 4 })));
      },
      () => setImmediate(),
    );
    expect(read[0]?.kvs).toHaveLength(30);
    for (let iterations = 0; iterations < 50; iterations++) await setImmediate();
    const past = store.tables.range('past', { start: '', end: undefined, limit: 1_000 });
    // The versions of revision 4, which the last fill replaced, and the deleted ones.
    expect(past).toHaveLength(50);
    expect(await pairs(store, 4)).toHaveLength(30);
  });

  test('a read view stays at one revision across slices, and nothing that it needs is deleted', async () => {
    const store = openStore(undefined, undefined, 5);
    fill(store, 40);
    put(store, name(3), 'changed');
    const reading = store.withReadView(function* (view) {
      const first = yield* view.range(all);
      const second = yield* view.range(query('', '\0', { revision: 2 }));
      return [
        first.kvs.map(show),
        second.kvs.map(show),
        view.get(name(3))?.value.toString(),
        view.revision,
      ] as const;
    });
    const expected = await pairs(store);
    const old = await pairs(store, 2);
    await setImmediate();
    remove(store, name(0), name(40));
    entry(store, (txn) => void txn.compact(4));
    expect(await reading).toEqual([expected, old, 'changed', 3]);
    await expect(
      store.withReadView(function* (view) {
        yield* view.range(query('', '\0', { revision: 9 }));
      }),
    ).rejects.toThrow('future revision');
  });

  test('a read view fails when the state is closed', async () => {
    const store = openStore(undefined, undefined, 5);
    fill(store, 40);
    const reading = store.withReadView((view) => view.range(all));
    await store.stopWithoutFlush();
    await expect(reading).rejects.toThrow('closed or replaced');
  });

  test('yields the same rows as a synchronous entry, for any operations and any slice size', async () => {
    const key = fc.constantFrom('a', 'a\0', 'ab', 'b', 'ba', 'c', '\u00ff');
    const op = fc.oneof(
      { weight: 3, arbitrary: fc.record({ put: key, lease: fc.constantFrom(0n, 5n, 6n) }) },
      { weight: 2, arbitrary: fc.record({ from: key, end: fc.constantFrom('', '\0', 'b', 'c') }) },
      { weight: 1, arbitrary: fc.record({ revoke: fc.constantFrom(5n, 6n) }) },
      { weight: 1, arbitrary: fc.record({ read: key }) },
    );
    await fc.assert(
      fc.property(
        fc.array(fc.array(op, { minLength: 1, maxLength: 6 }), { minLength: 1, maxLength: 12 }),
        fc.integer({ min: 1, max: 6 }),
        async (entries, sliceRows) => {
          const backends = [new MemoryBackend(), new MemoryBackend()];
          const whole = openStore(backends[0]);
          const sliced = openStore(backends[1], undefined, sliceRows);
          const sinks = [new Recorder(), new Recorder()] as const;
          whole.watch(watchAll, sinks[0]);
          sliced.watch(watchAll, sinks[1]);
          for (const ops of entries) {
            const results: unknown[][] = [[], []];
            const run = (into: unknown[]) =>
              function* (txn: WriteTxn): Sliced<void> {
                for (const op of ops) {
                  if ('put' in op) into.push(txn.put(op.put, Buffer.from('v'), op.lease));
                  else if ('from' in op)
                    into.push(yield* txn.deleteRange(op.from, op.end, (kv) => into.push(kv)));
                  else if ('revoke' in op) into.push(yield* txn.deleteLeaseKeys(op.revoke));
                  else into.push(yield* txn.range(query(op.read, '\0')));
                }
              };
            entry(whole, (txn) => runToCompletion(run(results[0] ?? [])(txn)));
            await slicedEntry(sliced, run(results[1] ?? []));
            expect(results[1]).toEqual(results[0]);
          }
          expect(await pairs(sliced)).toEqual(await pairs(whole));
          await sinks[1].has(sinks[0].batches.length);
          expect(sinks[1].revisions).toEqual(sinks[0].revisions);
          expect(sinks[1].events).toEqual(sinks[0].events);
          await Promise.all([whole.flush(), sliced.flush()]);
          const [a, b] = backends.map(dumpRows);
          expect(b).toEqual(a);
          expect(a?.length).toBeGreaterThan(0);
        },
      ),
      { numRuns: 300 },
    );
  });
});

describe('many tombstones in the memtable', () => {
  class Counting extends MemoryBackend {
    longest = 0;

    override range(table: TableName, range: RowRange): Row[] {
      this.longest = Math.max(this.longest, range.limit);
      return super.range(table, range);
    }
  }

  test('are skipped in bounded steps', async () => {
    const backend = new Counting();
    const store = openStore(backend);
    fill(store, 5_000);
    await store.flush();
    remove(store, name(1), name(4_999));
    const { rows, resumeAfter } = store.tables.chunk('latest', { start: '', end: undefined, limit: 100 });
    expect(rows.map(({ key }) => key)).toEqual([name(0)]);
    expect(resumeAfter).toBe(name(99));
    const reading = store.range(all);
    expect(reading).toBeInstanceOf(Promise);
    expect((await reading).kvs.map(({ key }) => key)).toEqual([name(0), name(4_999)]);
    expect((await store.range(query('', '\0', { countOnly: true }))).count).toBe(2);
    expect((await store.range(query('', '\0', { revision: 2, countOnly: true }))).count).toBe(5_000);
  });

  test('consecutive large entries are frozen separately, and are read and written in order', async () => {
    let open: () => void = () => undefined;
    const gate = new Promise<void>((done) => {
      open = done;
    });
    const backend = new MemoryBackend({ writing: () => gate });
    const store = openStore(backend, undefined, 50);
    fill(store, 2_000);
    for (let round = 0; round < 3; round++) {
      // This key would survive if the order of the two entries were lost.
      put(store, name(round * 600 + 5), 'just before');
      await slicedEntry(store, (txn) => txn.deleteRange(name(round * 600), name((round + 1) * 600)));
      expect(currentPair(store, name(round * 600 + 5))).toBeUndefined();
      put(store, name(round * 600), 'again');
      expect((await store.range(query('k', 'l', { countOnly: true }))).count).toBe(2_000 - (round + 1) * 599);
    }
    expect(store.flushedIndex).toBe(0);
    expect(store.backpressure()).toBeInstanceOf(Promise);
    const expected = await pairs(store);
    open();
    await store.flush();
    expect(store.backpressure()).toBeUndefined();
    expect(store.flushedIndex).toBe(store.applied.index);
    expect(store.pendingBytes).toBe(0);
    expect(await pairs(store)).toEqual(expected);
    expect(await pairs(openStore(backend))).toEqual(expected);
  });
});
