import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { assert } from '../../../../src/lib/assert.ts';
import { runToCompletion, SliceBudget } from '../../../../src/lib/sliced.ts';
import type { ChangeCursor } from '../../../../src/proto/generated/history.ts';
import {
  type ChangesQuery,
  hasVersions,
  readChanges,
  type StoredChange,
} from '../../../../src/store/mvcc/changes.ts';
import type { Store } from '../../../../src/store/mvcc/store.ts';
import type { Origin, StoreEvent } from '../../../../src/store/mvcc/types.ts';
import { entry, openStore, put, Recorder, remove } from './harness.ts';

const ORIGIN: Origin = {
  timeMs: 1_700_000_000_000,
  user: 'alice',
  certificate: '',
  member: 7n,
  isInternal: false,
};

function page(store: Store, query: Omit<ChangesQuery, 'before'> & { readonly before?: ChangeCursor }) {
  const before = { revision: store.revision + 1, sub: 0 };
  const host = { rows: store.tables, compacted: store.compactedRevision };
  return runToCompletion(readChanges(host, { before, ...query }, new SliceBudget(10)));
}

/** All pages, of this many changes each. */
function changes(store: Store, key: string, end = '', limit = 0): StoredChange[] {
  const all: StoredChange[] = [];
  for (let before: ChangeCursor | undefined; ;) {
    const { changes: some, next } = page(store, { key, end, limit, ...(before && { before }) });
    all.push(...some);
    if (next === undefined) return all;
    before = next;
  }
}

const show = ({ key, revision, value, previous }: StoredChange): string =>
  `${revision} ${key} ${previous?.toString()} → ${value?.toString()}`;

const showEvent = (event: StoreEvent): string => {
  const { key, modRevision: revision, value } = event.kv;
  const previous = event.previous()?.value;
  return show({
    key,
    revision,
    value: event.type === 'put' ? value : undefined,
    previous,
    expired: false,
    origin: undefined,
  });
};

type Step =
  | { readonly keys: readonly string[]; readonly value: string }
  | { readonly remove: string; readonly end: string }
  | { readonly compact: number };

test('lists the events that watchers saw, newest first, for a key or a range, in pages of any size', async () => {
  const key = fc.constantFrom('a', 'a\0', 'b', 'c');
  const step: fc.Arbitrary<Step> = fc.oneof(
    { weight: 5, arbitrary: fc.record({ keys: fc.uniqueArray(key, { minLength: 1 }), value: fc.string() }) },
    { weight: 2, arbitrary: fc.record({ remove: key, end: fc.constantFrom('', 'b', '\0') }) },
    { weight: 1, arbitrary: fc.record({ compact: fc.nat(30) }) },
  );
  const run = async (steps: readonly Step[], limit: number): Promise<void> => {
    const store = openStore();
    const seen = new Recorder();
    store.watch({ key: '', end: '\0', startRevision: 2, noPut: false, noDelete: false }, seen);
    for (const current of steps) {
      if ('keys' in current) {
        entry(store, (txn) => {
          for (const name of current.keys) txn.put(name, Buffer.from(current.value), 0n);
        });
      } else if ('remove' in current) remove(store, current.remove, current.end);
      else if (current.compact > store.compactedRevision && current.compact <= store.revision)
        await entry(store, (txn) => txn.compact(current.compact));
    }
    const events = seen.batches
      .filter(({ revision }) => revision > store.compactedRevision)
      .flatMap((batch) => batch.events)
      .reverse();
    expect(changes(store, '\0', '\0', limit).map(show)).toEqual(events.map(showEvent));
    for (const name of ['a', 'a\0', 'b', 'c']) {
      const own = events.filter(({ kv }) => kv.key === name).map(showEvent);
      expect(changes(store, name, '', limit).map(show)).toEqual(own);
    }
    await store.close();
  };
  await fc.assert(fc.property(fc.array(step, { maxLength: 20 }), fc.integer({ min: 0, max: 3 }), run), {
    numRuns: 60,
  });
});

test('reports the author of each change, and distinguishes a lease expiry from a deletion', () => {
  const store = openStore();
  const txn = store.begin(ORIGIN);
  txn.put('a', Buffer.from('1'), 5n);
  txn.put('b', Buffer.from('1'), 5n);
  txn.end(1, 1);
  entry(store, (own) => runToCompletion(own.deleteLeaseKeys(5n)));
  for (const key of ['a', 'b']) {
    expect(changes(store, key)).toMatchObject([
      { expired: true, origin: undefined },
      { expired: false, origin: ORIGIN },
    ]);
  }
});

test('has a next page only if these keys have more changes', () => {
  const store = openStore();
  put(store, 'b', '1');
  put(store, 'a1', '1');
  for (let at = 0; at < 200; at++) put(store, 'b', String(at));
  put(store, 'a2', '2');
  const range = { key: 'a', end: 'b', limit: 1 };
  const { changes: newest, next } = page(store, range);
  expect(newest).toMatchObject([{ key: 'a2' }]);
  assert(next !== undefined, 'there is another change');
  expect(page(store, { ...range, before: next })).toMatchObject({
    changes: [{ key: 'a1' }],
    next: undefined,
  });
});

test('ends a page before it is too large, and before it has read too many events of other keys', () => {
  const store = openStore();
  put(store, 'large', 'x'.repeat(800_000));
  put(store, 'large', 'y'.repeat(800_000));
  put(store, 'large', 'z');
  expect(page(store, { key: 'large', end: '', limit: 0 })).toMatchObject({
    changes: [{}, {}],
    next: { revision: 3 },
  });
  for (let at = 0; at < 25; at++) {
    entry(store, (txn) => {
      for (let current = 0; current < 1_000; current++) txn.put(`other${current}`, Buffer.alloc(0), 0n);
    });
  }
  expect(page(store, { key: 'large', end: 'm', limit: 0 })).toMatchObject({
    changes: [],
    next: { revision: 10 },
  });
  expect(changes(store, 'large', 'm')).toHaveLength(3);
});

test('finds deleted keys until they are compacted', async () => {
  const store = openStore();
  const found = () =>
    [
      { key: '/a', end: '' },
      { key: '/a/', end: '/a0' },
    ].map((range) => hasVersions(store.tables, range));
  put(store, '/ab');
  expect(found()).toEqual([false, false]);
  put(store, '/a/1');
  expect(found()).toEqual([false, true]);
  put(store, '/a');
  remove(store, '/a', '/b');
  expect(found()).toEqual([true, true]);
  await entry(store, (txn) => txn.compact(store.revision));
  await store.flush();
  expect(found()).toEqual([false, false]);
});
