import { type ByteString, groupsOf } from '../../lib/index.ts';
import type { HistoryChange } from '../api/history.ts';

/** etcd's default for the number of operations in a transaction (--max-txn-ops). */
export const MAX_TXN_KEYS = 128;

/** The changes of one revision. If there are more than {@link MAX_TXN_KEYS}, some may be missing. */
export type Transaction = readonly [HistoryChange, ...HistoryChange[]];

/** Groups changes by their revision, and keeps the order of the revisions. */
export function groupByRevision(changes: readonly HistoryChange[]): readonly Transaction[] {
  return groupsOf(changes, ({ revision }) => revision);
}

/** Returns the deepest directory that contains all keys, with its final slash; '' if there is none. */
export function commonDirectory(keys: readonly ByteString[]): ByteString {
  const sorted = keys.toSorted();
  const [first = '', last = ''] = [sorted[0], sorted.at(-1)];
  let length = 0;
  while (length < first.length && first[length] === last[length]) length++;
  return first.slice(0, first.slice(0, length).lastIndexOf('/') + 1);
}

/** Combines the changes of each key, given newest first, into one. */
export function netChanges(changes: readonly HistoryChange[]): readonly HistoryChange[] {
  const byKey = new Map<ByteString, HistoryChange>();
  for (const change of changes)
    byKey.set(change.key, { ...(byKey.get(change.key) ?? change), previous: change.previous });
  return [...byKey.values()];
}
