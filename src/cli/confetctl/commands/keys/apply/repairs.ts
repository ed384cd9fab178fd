// Finds the repairs by hand that `apply` would undo: it would restore what the last `apply` left in a key, after somebody
// else has changed it. The file then hasn't touched that key, so its author may not know of the repair.

import type { Client } from '../../../../../client/index.ts';
import {
  groupsOf,
  lacksPermission,
  mapConcurrently,
  TEMPLATES_DIRECTORY,
  undefinedFor,
} from '../../../../../lib/index.ts';
import { authorText, byteText, printableLine } from '../../../../../lib/text/index.ts';
import type { KeyValue } from '../../../../../proto/generated/etcd_kv.ts';
import {
  ChangesRequest,
  HistoryService,
  type KeyChange,
  KeyChange_Kind,
} from '../../../../../proto/generated/history.ts';
import { messageLines } from '../../../../output/change-message.ts';
import { asLines } from '../../../../output/text.ts';
import { localTime } from '../../../../output/time.ts';
import { quotedIfNeeded } from '../../../../output/value-change.ts';
import { findUndone } from '../../../change/followed.ts';
import { keyAfter } from '../../../keys/bulk.ts';
import type { Plan } from '../../../keys/plan.ts';
import { plannedChangeOf } from '../../../wait/change.ts';
import { namedAuthor, UNKNOWN_AUTHOR } from '../history-filter.ts';

const CONCURRENT_READS = 64;
/** How many changes of one key are searched for the last `apply`. */
const MAX_CHANGES = 100;
/** A page of a range's history is taken to cost as much as the histories of this many new keys. */
const KEYS_PER_PAGE = 100;

/** Returns a warning for each revision with such repairs, the oldest first. */
export async function describeRepairs(client: Client, plan: Plan): Promise<readonly string[]> {
  const repairs = await findRepairs(client, plan);
  if (repairs.length === 0) return [];
  // What a list sync writes is no repair.
  const undone = await findUndone(client, plannedChangeOf(plan.changes));
  const synced = new Set(undone.flatMap(({ keys }) => keys));
  const byHand = repairs
    .filter(({ key }) => !synced.has(byteText(key)))
    .sort((a, b) => a.revision - b.revision);
  return groupsOf(byHand, ({ revision }) => revision).map((changes) => {
    const [{ revision, origin }] = changes;
    const keys = changes.map(({ key }) => quotedIfNeeded(key)).join(', ');
    const by = origin ? `${authorText(namedAuthor(origin))} at ${localTime(origin.timeMs)}` : UNKNOWN_AUTHOR;
    return asLines([
      printableLine(`warning: this undoes a change by hand of ${keys}: revision ${revision}, by ${by}`),
      ...messageLines(origin?.message).map((line) => `    > ${line}`.trimEnd()),
    ]);
  });
}

async function findRepairs(client: Client, { changes, unchanged }: Plan): Promise<readonly KeyChange[]> {
  if (changes[0] === undefined || !(await recordsAuthors(client, changes[0].key))) return [];
  const replaced = changes.flatMap(({ before }) => before ?? []);
  const applied = await appliedRevisions(client, replaced);
  const added = changes.flatMap(({ key, before }) => (before === undefined ? key : []));
  // A role for both needn't cover the keys in between.
  const kinds = groupsOf(added, (key) => byteText(key).startsWith(TEMPLATES_DIRECTORY));
  const deleted = new Set((await Promise.all(kinds.map((keys) => mayHaveHistory(client, keys)))).flat());
  const candidates = changes.filter(({ key, before }) =>
    before === undefined ? deleted.has(key) : !applied.has(before.modRevision),
  );
  let appliedToOthers: Promise<ReadonlySet<number>> | undefined;
  const found = await mapConcurrently(candidates, CONCURRENT_READS, async ({ key, value }) => {
    const { changes: history } = await readChanges(client, { key, limit: MAX_CHANGES });
    const own = history.find(({ origin }) => origin?.byApply)?.revision ?? 0;
    const later = history.filter(({ revision }) => revision > own);
    const [last] = later;
    const restores = ({ previousValue }: KeyChange) =>
      value === undefined ? previousValue === undefined : previousValue?.equals(value) === true;
    if (last === undefined || last.kind === KeyChange_Kind.LEASE_END || !later.some(restores)) return [];
    // An `apply` that has written only other keys of the file has left this one as it found it.
    appliedToOthers ??= appliedRevisions(client, unchanged);
    const others = await appliedToOthers;
    const latest = [...applied, ...others].reduce((a, b) => (b < last.revision ? Math.max(a, b) : a), 0);
    // The key's own last `apply` counts too, because the latest one may belong to another file.
    for (const base of [latest, own]) {
      const since = later.filter(({ revision }) => revision > base);
      const first = since.at(-1);
      if (base >= Math.max(own, 1) && first !== undefined && restores(first)) return since;
    }
    return [];
  });
  return found.flat();
}

/**
 * Leaves out the keys that have no history, if that of their range says so with far fewer requests than one for each key.
 */
async function mayHaveHistory(
  client: Client,
  keys: readonly [Buffer, ...Buffer[]],
): Promise<readonly Buffer[]> {
  const sorted = keys.toSorted((a, b) => a.compare(b));
  const [key = keys[0], last = key] = [sorted[0], sorted.at(-1)];
  const changed = new Set<string>();
  let next: ChangesRequest['next'];
  for (let pages = 1; pages <= keys.length / KEYS_PER_PAGE; pages++) {
    const page = await readChanges(client, { key, rangeEnd: keyAfter(last), next }).catch(
      (error: unknown) => {
        if (!lacksPermission(error)) throw error;
      },
    );
    if (page === undefined) break;
    for (const change of page.changes) changed.add(byteText(change.key));
    next = page.next;
    if (next === undefined) return keys.filter((one) => changed.has(byteText(one)));
  }
  return keys;
}

/** False for etcd, also behind a store proxy, which would search its whole history for each key. */
async function recordsAuthors(client: Client, key: Buffer): Promise<boolean> {
  const request = { key, since: Number.MAX_SAFE_INTEGER, timeMs: 0 };
  const response = await readChanges(client, request).catch(undefinedFor('unimplemented'));
  return response?.timePosition !== undefined;
}

/** The keys' revisions that `apply` has written. This takes one request for each revision, not for each key. */
async function appliedRevisions(client: Client, pairs: readonly KeyValue[]): Promise<ReadonlySet<number>> {
  const keys = new Map(pairs.map(({ key, modRevision }) => [modRevision, key]));
  const found = await mapConcurrently([...keys.values()], CONCURRENT_READS, async (key) => {
    const [change] = (await readChanges(client, { key, limit: 1 })).changes;
    return change?.origin?.byApply ? [change.revision] : [];
  });
  return new Set(found.flat());
}

/** The member has just confirmed with the leader that it is current, when it read the keys for the plan. */
function readChanges(client: Client, request: Partial<ChangesRequest>) {
  return client.call(
    HistoryService.changes,
    ChangesRequest.fromPartial({ ...request, serializable: true }),
    'read',
  );
}
