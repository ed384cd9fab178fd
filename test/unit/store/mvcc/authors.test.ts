import { expect, test } from 'vitest';
import type { Store } from '../../../../src/store/mvcc/store.ts';
import type { Origin } from '../../../../src/store/mvcc/types.ts';
import { MemoryBackend } from '../../../support/memory-backend.ts';
import { openStore, Recorder } from './harness.ts';

const ALICE: Origin = {
  timeMs: 1_700_000_000_000,
  user: 'alice',
  certificate: '',
  member: 7n,
  isInternal: false,
};
const EXPIRY: Origin = { ...ALICE, timeMs: 1_700_000_000_001, user: '', isInternal: true };

function put(store: Store, key: string, origin?: Origin): void {
  const txn = store.begin(origin);
  txn.put(key, Buffer.from(key), 0n);
  txn.end(store.applied.index + 1, 1);
}

/** The origins of all revisions, as a watcher of everything sees them. */
async function origins(store: Store): Promise<unknown[]> {
  const seen = new Recorder();
  const all = { key: '', end: '\0', startRevision: 2, noPut: false, noDelete: false };
  const watcher = store.watch(all, seen);
  await seen.has(store.revision - 1);
  watcher.cancel();
  return seen.batches.map(({ events }) => events[0]?.origin);
}

test('keeps the author and the time of each revision, also after a restart', async () => {
  const backend = new MemoryBackend();
  const store = openStore(backend);
  put(store, 'a', ALICE);
  put(store, 'b', EXPIRY);
  put(store, 'c');
  put(store, 'a', { ...ALICE, timeMs: 1_700_000_000_002 });
  const expected = [ALICE, EXPIRY, undefined, { ...ALICE, timeMs: 1_700_000_000_002 }];
  expect(await origins(store)).toEqual(expected);
  await store.close();
  const reopened = openStore(backend);
  put(reopened, 'd', EXPIRY);
  expect(await origins(reopened)).toEqual([...expected, EXPIRY]);
  // Two rows for each of two authors.
  expect(reopened.tables.range('authors', { start: '', end: undefined, limit: 10 })).toHaveLength(4);
});

test('does not store the author of an entry without changes', () => {
  const store = openStore();
  const txn = store.begin(ALICE);
  txn.delete('missing');
  txn.end(1, 1);
  expect(store.tables.range('authors', { start: '', end: undefined, limit: 10 })).toEqual([]);
});
