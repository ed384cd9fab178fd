// What list syncs publish beside the claim of their prefix, `followers/PREFIX/`:
//
// - `followed` says that the prefix should have a list sync. The key outlives a crash, and has the lease of --ttl, if any.
// - `current` has a lease that is renewed only while a source's list is in the store. The store thus decides when a list
//   is stale, whatever the hosts' clocks say, and an idle list sync writes nothing.
// - `process-ID` exists while a list sync runs, and says why it doesn't keep the list current.

import * as v from 'valibot';
import { printableLine, truncated } from '../../lib/text/index.ts';
import { type Entry, type FleetApi, withPrefix } from '../api.ts';
import { LIST_SYNCS_PREFIX, listSyncKey } from '../keys.ts';
import { AuthorSchema, IgnoredRecord, parseRecord } from '../records/parse.ts';
import { readRange } from '../records/ranges.ts';
import { remove } from '../records/single-key.ts';

export const STALE_AFTER_MS = 30_000;
export const MAX_PROBLEM_LENGTH = 300;

export const FOLLOWED = 'followed';
export const CURRENT = 'current';
export const PROCESS = 'process-';

const ListSyncSchema = v.object({
  /** Such as `deploy@lb1`. */
  by: AuthorSchema,
  /** The list sync's --prefix and --prune. */
  prefix: v.string(),
  prunes: v.boolean(),
});
export type ListSync = Readonly<v.InferOutput<typeof ListSyncSchema>>;

const ProcessSchema = v.object({
  by: AuthorSchema,
  problem: v.optional(
    v.pipe(
      v.string(),
      v.transform((text) => printableLine(truncated(text, MAX_PROBLEM_LENGTH))),
    ),
  ),
});
export type ListSyncProcess = Readonly<v.InferOutput<typeof ProcessSchema>>;

export interface FollowedPrefix {
  /** Begins and ends with a slash. */
  readonly path: string;
  /** The list sync that has written last, or else the first that has started. */
  readonly listSync: ListSync;
  /** Whether a list sync with a working source holds the claim. */
  readonly isClaimed: boolean;
  readonly isStale: boolean;
  readonly running: readonly (ListSyncProcess & Pick<Entry, 'lease'>)[];
}

/** Evaluates keys below `followers/`. Malformed records are left out, and so are copies that lack their lease. */
export function listFollowed(entries: Iterable<Entry>): readonly FollowedPrefix[] {
  const directories = new Map<string, Map<string, Entry>>();
  for (const entry of entries) {
    const directory = entry.key.slice(0, entry.key.lastIndexOf('/') + 1);
    const name = entry.key.slice(directory.length);
    if (entry.lease === 0n && name !== FOLLOWED) continue;
    directories.set(directory, (directories.get(directory) ?? new Map<string, Entry>()).set(name, entry));
  }
  return [...directories].flatMap(([directory, records]) => {
    const followed = records.get(FOLLOWED);
    const listSync = followed && parseRecord(ListSyncSchema, followed);
    if (listSync === undefined || listSync instanceof IgnoredRecord) return [];
    // A user must not speak for the prefix of another.
    if (listSyncKey(listSync.prefix) !== directory) return [];
    const running = [...records].flatMap(([name, entry]) => {
      if (!name.startsWith(PROCESS)) return [];
      const record = parseRecord(ProcessSchema, entry);
      return record instanceof IgnoredRecord ? [] : { ...record, lease: entry.lease };
    });
    const path = `/${directory.slice(LIST_SYNCS_PREFIX.length)}`;
    return { path, listSync, isClaimed: records.has(''), isStale: !records.has(CURRENT), running };
  });
}

/** The keys of the list syncs of a prefix, and of the prefixes below it. */
export function readListSyncKeys(api: Pick<FleetApi, 'range'>, prefix = '/'): Promise<readonly Entry[]> {
  return readRange(api, withPrefix(listSyncKey(prefix)));
}

/** Undefined if exactly this prefix isn't followed. */
export async function readFollowed(
  api: Pick<FleetApi, 'range'>,
  prefix: string,
): Promise<FollowedPrefix | undefined> {
  const all = listFollowed(await readListSyncKeys(api, prefix));
  return all.find(({ path }) => listSyncKey(path) === listSyncKey(prefix));
}

/** Records that a prefix needs no list sync. A list sync that still runs writes the records again. */
export async function forgetFollowed(api: Pick<FleetApi, 'txn'>, prefix: string): Promise<void> {
  const success = [FOLLOWED, CURRENT].map((name) => remove(listSyncKey(prefix) + name));
  await api.txn({ compare: [], success, failure: [] });
}
