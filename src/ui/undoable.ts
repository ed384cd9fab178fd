// Reads from the history what an undo or a rollback would write.

import { type ByteString, prefixEnd } from '../lib/index.js';
import { displayLine } from './api/bytes.js';
import { GRPC_CODE, RpcError } from './api/gateway.js';
import type { HistoryChange } from './api/history.js';
import { findLeasedKeys, type KeyValue, readRanges } from './api/kv.js';
import { MAX_TXN_KEYS, netChanges } from './model/transactions.js';
import { fetchChangesSince, fetchTransaction } from './recent-changes.js';
import { session } from './state.js';

export interface Undoable {
  /** One change for each key, whose `previous` is the value to restore. */
  readonly changes: readonly HistoryChange[];
  /** The current versions of those keys, in the same order. */
  readonly current: readonly (KeyValue | undefined)[];
  /** The keys that had a lease before the changes. */
  readonly leased: readonly ByteString[];
  /** Changed keys that are left as they are, because of their leases. */
  readonly skipped: readonly ByteString[];
}

/**
 * Loads the changes of one revision that the user may read.
 * @throws {RpcError} If the page can't undo them.
 */
export async function loadUndo(revision: number): Promise<Undoable> {
  const changes = await fetchTransaction(session.value?.access.readable ?? [], revision);
  if (changes.length === 0) throw refusal('the history of this revision was compacted');
  return await withCurrent(changes, revision - 1);
}

/**
 * Loads what restores `keys` to a revision. A directory ends with a slash. As in `confetctl rollback`, keys with a
 * lease are neither created nor deleted.
 * @throws {RpcError} If the page can't restore the keys, or if there is nothing to restore.
 */
export async function loadRollback(keys: readonly ByteString[], revision: number): Promise<Undoable> {
  const ranges = keys.map((key) => ({ key, end: key.endsWith('/') ? prefixEnd(key) : '' }));
  const history = await fetchChangesSince(ranges, revision);
  if (history === undefined)
    throw refusal(
      'the history since that revision was compacted, or is so long that it needs confetctl rollback',
    );
  const { changes, current, leased } = await withCurrent(netChanges(history.changes), revision);
  const isSkipped = changes.map(({ key, previous }, index) => {
    const pair = current[index];
    return pair === undefined ? leased.includes(key) : previous === undefined && pair.lease !== '0';
  });
  if (changes.length === 0) throw refusal('the keys already match that revision');
  if (!isSkipped.includes(false))
    throw refusal('only keys with a lease have changed, which a rollback neither creates nor deletes');
  return {
    changes: changes.filter((_, index) => !isSkipped[index]),
    current: current.filter((_, index) => !isSkipped[index]),
    leased,
    skipped: changes.filter((_, index) => isSkipped[index]).map(({ key }) => key),
  };
}

/** `revision` is the one before the changes. */
async function withCurrent(unsorted: readonly HistoryChange[], revision: number): Promise<Undoable> {
  const changes = unsorted.toSorted((a, b) => (a.key < b.key ? -1 : 1));
  const keys = changes.map(({ key }) => key);
  if (keys.length > MAX_TXN_KEYS)
    throw refusal(`more than ${MAX_TXN_KEYS} keys have changed: use confetctl rollback`);
  const unwritable = keys.find((key) => session.value?.access.allows('write', key) !== true);
  if (unwritable !== undefined)
    throw refusal(`the change includes ${displayLine(unwritable)}, which you may not write`);
  const results = await readRanges(keys.map((key) => ({ key, end: '' })));
  const leased = await findLeasedKeys(keys, revision);
  return { changes, current: results.map(({ pairs }) => pairs[0]), leased, skipped: [] };
}

function refusal(message: string): RpcError {
  return new RpcError(GRPC_CODE.cancelled, message);
}
