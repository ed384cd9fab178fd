import { expect, test } from 'vitest';
import { type Backend, TABLES, type Write } from '../../../../src/store/mvcc/backend/backend.ts';
import { undoUnfinishedDeletion } from '../../../../src/store/mvcc/deletion-steps.ts';
import type { Store } from '../../../../src/store/mvcc/store.ts';
import { MemoryBackend } from '../../../support/memory-backend.ts';
import { openStore, put, slicedEntry } from './harness.ts';

const SLICE_ROWS = 1;

/** Calls a listener after each batch is committed, and before the store learns of that. */
class ObservedBackend extends MemoryBackend {
  onBatch: (batch: Write[]) => unknown = () => {};

  override async write(writes: Iterable<Write>): Promise<void> {
    const batch = [...writes];
    await super.write(batch);
    await this.onBatch(batch);
  }
}

function rowsOf(state: Pick<Backend, 'range'>): string[] {
  return TABLES.flatMap((table) =>
    state
      .range(table, { start: '', end: undefined, limit: 1e6 })
      .map(({ key, value }) => `${table} ${key} ${value.toString('hex')}`),
  );
}

const copyOf = async (source: Pick<Backend, 'copy'>) => MemoryBackend.import((await source.copy()).chunks());
const formatOf = (state: Backend): number => JSON.parse(String(state.get('meta', 'applied'))).format;

/** A store whose keys have leases, and histories of different lengths. */
async function filledStore(): Promise<{ backend: ObservedBackend; store: Store }> {
  const backend = new ObservedBackend();
  const store = openStore(backend, undefined, SLICE_ROWS);
  for (let at = 0; at < 40; at++)
    for (let version = 0; version <= at % 20; version++) put(store, `k${at}`, `${version}`, BigInt(at % 3));
  await store.flush();
  return { backend, store };
}

async function deleteAll(store: Store): Promise<void> {
  await slicedEntry(store, function* (txn) {
    yield* txn.deleteRange('k', 'l');
    txn.put('k8', Buffer.from('again'), 2n);
  });
}

test('a crash after any step, and after any step of undoing it, leaves the rows from before the deletion', async () => {
  const { backend, store } = await filledStore();
  const before = rowsOf(backend);
  const crashes: Backend[] = [];
  backend.onBatch = async () => crashes.push(await copyOf(backend));
  await deleteAll(store);
  await store.flush();
  crashes.pop();
  expect(crashes.length).toBeGreaterThan(5);
  expect(formatOf(backend)).toBe(2);

  for (const crashed of crashes) {
    // The previous release must refuse this database.
    expect(formatOf(crashed)).toBe(3);
    while (formatOf(crashed) === 3) {
      let batches = 0;
      const crashing = Object.assign(await copyOf(crashed), {
        async write(writes: Iterable<Write>) {
          if (batches++ === 0) await crashed.write(writes);
        },
      });
      await undoUnfinishedDeletion(crashing, SLICE_ROWS);
    }
    expect(rowsOf(crashed)).toEqual(before);
    const restarted = openStore(crashed);
    await deleteAll(restarted);
    await restarted.close();
    expect(rowsOf(crashed)).toEqual(rowsOf(backend));
  }
});

test('readers, hashes and copies see the whole deletion between any two steps', async () => {
  const { backend, store } = await filledStore();
  const look = async () => [
    rowsOf(store.tables).filter((row) => !row.startsWith('meta')),
    await store.hash(0),
  ];
  const looks: unknown[] = [];
  const copies: Promise<Backend>[] = [];
  backend.onBatch = async () => {
    copies.push(copyOf(store.tables));
    looks.push(await look());
  };
  await deleteAll(store);
  await store.flush();
  expect(looks.length).toBeGreaterThan(5);
  for (const seen of looks) expect(seen).toEqual(await look());
  for (const copy of await Promise.all(copies)) expect(rowsOf(copy)).toEqual(rowsOf(backend));
});

test('the steps wait for a copy that has begun', async () => {
  const { backend, store } = await filledStore();
  const before = rowsOf(backend);
  const [begun, mayRead] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  backend.copy = async () => {
    begun.resolve();
    await mayRead.promise;
    return MemoryBackend.prototype.copy.call(backend);
  };
  const copy = copyOf(store);
  await begun.promise;
  await deleteAll(store);
  // More iterations of the event loop than all steps would take.
  for (let turn = 0; turn < 500; turn++) await new Promise(setImmediate);
  mayRead.resolve();
  expect(rowsOf(await copy)).toEqual(before);
  await store.flush();
  expect(store.flushedIndex).toBe(store.applied.index);
});

test('no batch has more than a few megabytes of the deleted values', async () => {
  const backend = new ObservedBackend();
  const store = openStore(backend);
  for (let at = 0; at < 40; at++) put(store, `k${at}`, 'x'.repeat(500_000), 5n);
  await store.flush();
  const sizes: number[] = [];
  backend.onBatch = (batch) => sizes.push(batch.reduce((sum, { value }) => sum + (value?.length ?? 0), 0));
  await slicedEntry(store, (txn) => txn.deleteLeaseKeys(5n));
  await store.flush();
  expect(Math.max(...sizes)).toBeLessThan(4_000_000);
  expect(backend.size().history).toBeGreaterThan(20_000_000);
});
