import { expect, test } from 'vitest';
import { runToCompletion } from '../../../../src/lib/sliced.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { entry, openStore, put, remove } from './harness.ts';

/** A store with these changes: `key=value` puts a key, and `key` deletes it. */
function storeWith(changes: readonly string[]) {
  const store = openStore();
  for (const change of changes) {
    const [key = '', value] = change.split('=');
    if (value === undefined) remove(store, key);
    else put(store, key, value);
  }
  return store;
}

test('does not depend on the progress of compaction or on later writes', async () => {
  const changes = ['a=1', 'a=2', 'c=1', 'c', 'a=3', 'b=1', 'a'];
  const [here, there] = [storeWith(changes), storeWith([...changes, 'b=2', 'a=4', 'b'])];
  await entry(there, (txn) => txn.compact(5));
  // The hash begins before the compaction has deleted anything.
  void entry(here, (txn) => txn.compact(5));
  expect(await here.hash(0)).toEqual(await there.hash(here.revision));
});

test('detects any difference in the readable versions', async () => {
  const histories = [
    ['a=1', 'b=1', 'a', 'c=1'],
    ['a=2', 'b=1', 'a', 'c=1'],
    ['a=1', 'b=2', 'a', 'c=1'],
    ['a=1', 'b1=', 'a', 'c=1'],
    ['a=1', 'b=1', 'c=1', 'a'],
    ['b=1', 'a=1', 'a', 'c=1'],
    ['d=1', 'b=1', 'd', 'c=1'],
    ['a=1', 'b=1', 'a=1', 'c=1'],
  ];
  const hashes = await Promise.all(histories.map(async (changes) => (await storeWith(changes).hash(0)).hash));
  expect(new Set(hashes).size).toBe(histories.length);
});

function filled(keys: number, clock = new VirtualClock()) {
  const store = openStore(undefined, clock);
  entry(store, (txn) => {
    for (let at = 0; at < keys; at++) txn.put(`k${String(at).padStart(6, '0')}`, Buffer.from('v'), 0n);
  });
  for (let at = 0; at < 10; at++) put(store, 'z');
  return { store, clock };
}

test('is unaffected by concurrent writes, deletes and compactions of older revisions', async () => {
  const [here, there] = [filled(3_000), filled(3_000)];
  const { revision } = here.store;
  const expected = await there.clock.until(there.store.hash(revision));
  const hashing = here.store.hash(revision);
  await here.clock.advance(2);
  entry(here.store, (txn) => runToCompletion(txn.deleteRange('k', 'l')));
  entry(here.store, (txn) => txn.put('a', Buffer.from('new'), 0n));
  void entry(here.store, (txn) => txn.compact(revision - 3));
  expect(await here.clock.until(hashing)).toEqual(expected);
});

test("fails with etcd's error when its revision is compacted, and does not block the compaction", async () => {
  const { store, clock } = filled(3_000);
  const { revision } = store;
  put(store, 'z');
  const hashing = store.hash(revision).catch((error: Error) => error.message);
  const compacted = entry(store, (txn) => txn.compact(revision + 1));
  expect(await clock.until(hashing)).toBe('etcdserver: mvcc: required revision has been compacted');
  await clock.until(compacted);
});
