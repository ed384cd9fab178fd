import * as fc from 'fast-check';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { runToCompletion, SliceBudget } from '../../../../src/lib/sliced.ts';
import { readChanges } from '../../../../src/store/mvcc/changes.ts';
import { decodeRecord } from '../../../../src/store/mvcc/record.ts';
import type { Store } from '../../../../src/store/mvcc/store.ts';
import { recordAt, versionsBefore } from '../../../../src/store/mvcc/versions.ts';
import { MemoryBackend } from '../../../support/memory-backend.ts';
import { entry, openStore, put, query, Recorder, show } from './harness.ts';
import { Model } from './model.ts';

const ALL_ROWS = { start: '', end: undefined, limit: 10_000 };

/** One revision: the key is put (true) or deleted (false), in this order, and this happens in `times` revisions. */
const step = fc.record({
  key: fc.constantFrom('a', 'a\0'),
  puts: fc.array(
    fc.oneof({ weight: 3, arbitrary: fc.constant(true) }, { weight: 1, arbitrary: fc.constant(false) }),
    {
      minLength: 1,
      maxLength: 3,
    },
  ),
  times: fc.constantFrom(1, 1, 2, 15, 16, 33),
});

test('finds each version until it is compacted, and compaction leaves no other rows', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 8 }), fc.nat(), async (steps, choice) => {
      const [store, model] = [openStore(), new Model()];
      for (const { key, puts, times } of steps) {
        for (let count = 0; count < times; count++) {
          const value = `${store.revision}`;
          entry(store, (txn) => {
            for (const isPut of puts) {
              if (isPut) txn.put(key, Buffer.from(value), 0n);
              else txn.delete(key);
            }
          });
          model.txn(puts.map((isPut) => (isPut ? { put: key, value, lease: 0n } : { remove: key, end: '' })));
        }
      }
      const compacted = choice % (store.revision + 1);
      if (compacted > 0) await entry(store, (txn) => txn.compact(compacted));
      const cache = new Map();
      /** The versions that were visible at the revisions so far, the newest first. */
      const versions: string[] = [];
      for (let revision = Math.max(compacted, 1); revision <= store.revision; revision++) {
        const kv = model.states[revision]?.get('a');
        for (const record of [
          recordAt(store.tables, 'a', revision),
          recordAt(store.tables, 'a', revision, cache),
        ])
          expect(record && show(decodeRecord('a', record))).toBe(kv && show(kv));
        if (kv !== undefined && versions[0] !== show(kv)) versions.unshift(show(kv));
        const found = [...versionsBefore(store.tables, 'a', revision + 1, compacted)];
        expect(found.map(({ record }) => show(decodeRecord('a', record))).join()).toBe(versions.join());
      }
      if (compacted < store.revision) await entry(store, (txn) => txn.compact(store.revision));
      expect([...store.tables.range('past', ALL_ROWS), ...store.tables.range('runs', ALL_ROWS)]).toEqual([]);
      await store.close();
    }),
    { numRuns: 150 },
  );
});

test('appends to table `past`, and writes to `runs` for one put in 16', () => {
  const store = openStore();
  const keys = ['c', 'a', 'b'];
  for (let round = 0; round <= 32; round++) for (const key of keys) put(store, key);
  const past = store.tables.range('past', ALL_ROWS).map(({ value }) => decodeRecord('', value).modRevision);
  expect(past).toEqual(Array.from({ length: 96 }, (_, at) => at + 2));
  expect(store.tables.range('runs', ALL_ROWS)).toHaveLength(6);
});

describe('rows read for a key with 100,000 versions', () => {
  const backend = new MemoryBackend();
  let store: Store;

  beforeAll(async () => {
    store = openStore(backend);
    for (let version = 1; version <= 100_000; version++) {
      put(store, 'hot', `${version}`);
      await store.backpressure();
    }
    await store.flush();
  });

  async function rowsRead(read: () => unknown): Promise<number> {
    const [get, range] = [vi.spyOn(backend, 'get'), vi.spyOn(backend, 'range')];
    await read();
    const rows = range.mock.results.reduce((sum, { value }) => sum + value.length, get.mock.calls.length);
    vi.restoreAllMocks();
    return rows;
  }

  test.each([2, 50_000, 99_999])('a read at revision %i', async (revision) => {
    const read = async (end: string) => {
      const { kvs } = await store.range(query('hot', end, { revision }));
      expect(kvs.map(({ value }) => value.toString())).toEqual([`${revision - 1}`]);
    };
    expect(await rowsRead(() => read(''))).toBeLessThanOrEqual(3);
    expect(await rowsRead(() => read('\0'))).toBeLessThan(50);
  });

  test('a page of its history', async () => {
    const page = { key: 'hot', end: '', before: { revision: 5_000, sub: 0 }, limit: 100 };
    const read = () => {
      const source = { rows: store.tables, compacted: 0 };
      const { changes } = runToCompletion(readChanges(source, page, new SliceBudget(100)));
      expect(changes.map(({ revision }) => revision)).toEqual(
        Array.from({ length: 100 }, (_, at) => 4_999 - at),
      );
    };
    // A version and an event for each change.
    expect(await rowsRead(read)).toBeLessThan(220);
  });

  test('a watch from history', async () => {
    const recorder = new Recorder();
    const read = () => {
      const startRevision = store.revision - 9_999;
      store.watch({ key: 'hot', end: '', startRevision, noPut: false, noDelete: false }, recorder);
      return recorder.has(10_000);
    };
    expect(await rowsRead(read)).toBeLessThan(22_500);
  });
});
