import { expect, test } from 'vitest';
import { searchTime } from '../../../../src/store/mvcc/time-search.ts';
import { openStore } from './harness.ts';

/** It is now 100. `times` are those of the revisions from 2 on; 0 stands for a revision without a time. */
async function search(times: readonly number[], wantedMs: number, compacted = 0) {
  const store = openStore();
  for (const timeMs of times) {
    const origin = { timeMs, user: 'alice', certificate: '', member: 7n, isInternal: false };
    const txn = store.begin(timeMs === 0 ? undefined : origin);
    txn.put('a', Buffer.from('1'), 0n);
    txn.end(store.applied.index + 1, 1);
  }
  const position = await store.withReadView((view) =>
    searchTime(
      { rows: store.tables, compacted },
      view.revision,
      { timeMs: wantedMs, nowMs: 100 },
      view.budget,
    ),
  );
  await store.close();
  return position;
}

test.each([
  ['between two revisions', [10, 20, 30], 25, 3, 4],
  ['of several revisions', [10, 20, 20, 30], 20, 4, 5],
  ['before all', [10, 20], 9, 0, 2],
  ['after all', [10, 20], 99, 3, 4],
  ['among clocks that differ', [10, 30, 20, 40, 22, 50], 25, 2, 7],
  ['before all but an import', [0, 0, 30], 25, 0, 4],
  ['after a write under a clock that was far ahead', [10, 900, 20, 30], 25, 4, 5],
  ['after a first write under such a clock', [900, 20, 30], 25, 3, 4],
  ['that this clock has yet to reach', [200, 300, 20], 250, 2, 5],
  ['next to revisions without a time', [10, 0, 0, 30], 25, 2, 5],
])('a time %s', async (_, times, wantedMs, lastBefore, firstAfter) => {
  expect(await search(times, wantedMs)).toMatchObject({ lastBefore, firstAfter });
});

test('the history begins at the compaction', async () => {
  const beginning = { oldestRevision: 3, oldestTimeMs: 20 };
  expect(await search([10, 20, 30], 15, 3)).toEqual({ lastBefore: 0, firstAfter: 4, ...beginning });
  expect(await search([10, 20, 30], 20, 3)).toEqual({ lastBefore: 3, firstAfter: 4, ...beginning });
});

test('the history of an empty store begins at its only revision', async () => {
  expect(await search([], 15)).toEqual({ lastBefore: 0, firstAfter: 2, oldestRevision: 1, oldestTimeMs: 0 });
});
