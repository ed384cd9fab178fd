// Reads from the history what an undo or a rollback would write.

import { type ByteString, prefixEnd } from '../lib/index.ts';
import { displayLine } from './api/bytes.ts';
import { RpcError } from './api/gateway.ts';
import type { HistoryChange } from './api/history.ts';
import { type KeyValue, readVersions } from './api/kv.ts';
import { findEndedLeases } from './api/leases.ts';
import { MAX_TXN_KEYS, netChanges } from './model/transactions.ts';
import { fetchChangesSince, fetchTransaction } from './recent-changes.ts';
import { session } from './state.ts';

/** A change to take back. Its `previous` is the value to restore. */
export interface Restoration extends HistoryChange {
  /** The lease to restore; '0' for none, and undefined if the key didn't exist. */
  readonly lease: string | undefined;
  readonly current: KeyValue | undefined;
}

export interface Undoable {
  /** One change for each key. */
  readonly changes: readonly Restoration[];
  /** Keys that aren't restored because their lease has ended. Without the lease, they would exist forever. */
  readonly ended: readonly ByteString[];
  /** Newer keys that aren't deleted because they have a lease. */
  readonly kept: readonly ByteString[];
}

/**
 * Loads the changes of one revision that the user may read.
 * @throws {RpcError} If the page can't undo them.
 */
export async function loadUndo(revision: number): Promise<Undoable> {
  const changes = await fetchTransaction(session.value?.access.readable ?? [], revision);
  if (changes.length === 0) throw refusal('the history of this revision was compacted');
  checkSize(changes);
  return await plan(await withVersions(changes, revision - 1), []);
}

/**
 * Loads what restores `keys` to a revision. A directory ends with a slash. As in `confetctl rollback`, newer keys
 * with a lease are not deleted.
 * @throws {RpcError} If the page can't restore the keys, or if there is nothing to restore.
 */
export async function loadRollback(keys: readonly ByteString[], revision: number): Promise<Undoable> {
  const ranges = keys.map((key) => ({ key, end: key.endsWith('/') ? prefixEnd(key) : '' }));
  const history = await fetchChangesSince(ranges, revision);
  if (history === undefined)
    throw refusal(
      'the history since that revision was compacted, or is so long that it needs confetctl rollback',
    );
  const differences = (await withVersions(netChanges(history.changes), revision)).filter(
    ({ previous, lease, current }) => previous !== current?.value || lease !== current?.lease,
  );
  const isKept = ({ previous, current }: Restoration) => previous === undefined && current?.lease !== '0';
  return await plan(
    differences.filter((change) => !isKept(change)),
    differences.filter(isKept).map(({ key }) => key),
  );
}

/**
 * Loads the lease that a key had at a revision.
 * @throws {RpcError} If that lease has ended.
 */
export async function loadLease(key: ByteString, revision: number): Promise<string> {
  const lease = (await readVersions([key], revision))[0]?.lease ?? '0';
  if ((await findEndedLeases([lease])).has(lease))
    throw refusal('the lease of this version has ended: let its service register again, or edit the key');
  return lease;
}

/** `revision` is the one before the changes. */
async function withVersions(
  unsorted: readonly HistoryChange[],
  revision: number,
): Promise<readonly Restoration[]> {
  const changes = unsorted.toSorted((a, b) => (a.key < b.key ? -1 : 1));
  const restorations: Restoration[] = [];
  for (let start = 0; start < changes.length; start += MAX_TXN_KEYS) {
    const part = changes.slice(start, start + MAX_TXN_KEYS);
    const keys = part.map(({ key }) => key);
    const [earlier, current] = await Promise.all([readVersions(keys, revision), readVersions(keys, 0)]);
    restorations.push(
      ...part.map((change, at) => ({ ...change, lease: earlier[at]?.lease, current: current[at] })),
    );
  }
  return restorations;
}

async function plan(restorations: readonly Restoration[], kept: readonly ByteString[]): Promise<Undoable> {
  const endedLeases = await findEndedLeases(restorations.flatMap(({ lease }) => lease ?? []));
  const hasEnded = ({ lease = '0' }: Restoration) => endedLeases.has(lease);
  const hasRegisteredAgain = ({ previous, current }: Restoration) =>
    current?.value === previous && current?.lease !== '0';
  const changes = restorations.filter((change) => !hasEnded(change));
  const ended = restorations.filter((change) => hasEnded(change) && !hasRegisteredAgain(change));
  if (changes.length + ended.length + kept.length === 0)
    throw refusal('the keys already match that revision');
  checkSize(changes);
  const unwritable = changes.find(({ key }) => session.value?.access.allows('write', key) !== true);
  if (unwritable !== undefined)
    throw refusal(`the change includes ${displayLine(unwritable.key)}, which you may not write`);
  return { changes, ended: ended.map(({ key }) => key), kept };
}

function checkSize(changes: readonly HistoryChange[]): void {
  if (changes.length > MAX_TXN_KEYS)
    throw refusal(`more than ${MAX_TXN_KEYS} keys have changed: use confetctl rollback`);
}

function refusal(message: string): RpcError {
  return new RpcError('cancelled', message);
}
