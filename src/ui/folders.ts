import { ALL_KEYS, type ByteString, type KeyRange, prefixEnd, RESERVED_DIRECTORY } from '../lib/index.js';
import { type KeyValue, rangeOf, readAll } from './api/messages.js';
import { isMasked } from './masking.js';

/** A key, or a folder of keys: what is the same up to the next slash. */
export interface Entry {
  readonly path: ByteString;
  readonly isFolder: boolean;
  /** The value of a key; undefined if it wasn't read, because it or others are long. */
  readonly value?: ByteString | undefined;
  /** The number of keys in a folder. */
  readonly count?: number;
}

export interface Listing {
  readonly entries: readonly Entry[];
  /** The key at which the rest begins; undefined if this is everything. */
  readonly next: ByteString | undefined;
}

/** Entries to show at once. */
const PAGE = 100;
/** Keys to read with one request. Most of them may belong to the same folder. */
const BATCH = 1_000;

/** The part of a range that belongs to a folder. */
export function inside(folder: ByteString, { key, end }: KeyRange): KeyRange {
  const last = prefixEnd(folder);
  return { key: key > folder ? key : folder, end: end === '\0' || end > last ? last : end };
}

/**
 * Lists what is directly in a folder. Reads some keys, and continues after the folder of the last one, so the time
 * depends on the number of entries, not on that of the keys in them.
 */
export async function listFolder(folder: ByteString, range: KeyRange, from = range.key): Promise<Listing> {
  const entries: Entry[] = [];
  for (let next = from; entries.length <= PAGE; ) {
    const { pairs, hasMore } = await rangeOf({ key: next, end: range.end }, BATCH, true);
    for (const { key } of pairs) {
      const slash = key.indexOf('/', folder.length);
      const entry =
        slash === -1 ? { path: key, isFolder: false } : { path: key.slice(0, slash + 1), isFolder: true };
      const last = entries.at(-1);
      if (entry.path === RESERVED_DIRECTORY || (last?.path === entry.path && last.isFolder && entry.isFolder))
        continue;
      entries.push(entry);
    }
    const last = pairs.at(-1)?.key;
    if (!hasMore || last === undefined) break;
    const slash = last.indexOf('/', folder.length);
    next = slash === -1 ? `${last}\0` : prefixEnd(last.slice(0, slash + 1));
  }
  return { entries: await withContent(entries.slice(0, PAGE), range), next: entries[PAGE]?.path };
}

/** Keys whose values are read with one request, and after how many bytes the others aren't. */
const AT_ONCE = 10;
const MAX_BYTES = 500_000;

/** Adds the values of keys, and the sizes of folders. */
async function withContent(entries: readonly Entry[], range: KeyRange): Promise<readonly Entry[]> {
  const folders = entries.filter(({ isFolder }) => isFolder).map(({ path }) => path);
  const keys = entries.filter(({ isFolder }) => !isFolder).map(({ path }) => path);
  const found = new Map<ByteString, Pick<Entry, 'value' | 'count'>>();
  const sizes = await readAll(
    folders.map((path) => inside(path, range)),
    true,
  );
  for (const [at, { count }] of sizes.entries()) found.set(folders[at] ?? '', { count });
  for (let at = 0, bytes = 0; at < keys.length && bytes < MAX_BYTES; at += AT_ONCE) {
    const some = keys.slice(at, at + AT_ONCE).map((key) => ({ key, end: '' }));
    for (const { key, value } of (await readAll(some)).flatMap(({ pairs }) => pairs)) {
      found.set(key, { value });
      bytes += value.length;
    }
  }
  return entries.map((entry) => ({ ...entry, ...found.get(entry.path) }));
}

export interface Found {
  readonly entries: readonly Entry[];
  /** Keys that were looked at. */
  readonly searched: number;
  readonly isComplete: boolean;
}

const MAX_FOUND = 100;
const MAX_SEARCHED = 500_000;
const SEARCH_BATCH = 5_000;
/** Bytes of values that are read with one request, if they are as long as those before. */
const SEARCH_BYTES = 1_000_000;

/**
 * Finds the keys that contain a text in their name, and then those with the text in a value that isn't masked. Reports what it has found
 * so far after each batch.
 */
export async function* findKeys(
  text: ByteString,
  ranges: readonly KeyRange[],
  signal: AbortSignal,
): AsyncGenerator<Found, void> {
  const wanted = text.toLowerCase();
  const has = (bytes: ByteString) => bytes.toLowerCase().includes(wanted);
  let entries: readonly Entry[] = [];
  let isComplete = true;
  let total = 0;
  for (const isByName of [true, false]) {
    let searched = 0;
    for await (const pairs of batchesOf(ranges, isByName)) {
      if (signal.aborted) return;
      searched += pairs.length;
      total = Math.max(total, searched);
      const matching = pairs.filter(
        ({ key, value }) => has(key) === isByName && (isByName || (has(value) && !isMasked(key))),
      );
      entries = [...entries, ...matching.map(({ key, value }) => ({ path: key, isFolder: false, value }))];
      isComplete = entries.length <= MAX_FOUND && searched < MAX_SEARCHED;
      entries = entries.slice(0, MAX_FOUND);
      yield { entries, searched: total, isComplete };
      if (!isComplete) break;
    }
    if (isByName) entries = await withContent(entries, ALL_KEYS);
    if (!isComplete) break;
  }
  yield { entries, searched: total, isComplete };
}

async function* batchesOf(
  ranges: readonly KeyRange[],
  keysOnly: boolean,
): AsyncGenerator<readonly KeyValue[], void> {
  let limit = keysOnly ? SEARCH_BATCH : PAGE;
  for (const { key, end } of ranges) {
    for (let next = key, hasMore = true; hasMore; ) {
      const batch = await rangeOf({ key: next, end }, end === '' ? 1 : limit, keysOnly);
      yield batch.pairs;
      const last = batch.pairs.at(-1)?.key;
      hasMore = batch.hasMore && last !== undefined;
      next = `${last}\0`;
      const bytes = batch.pairs.reduce((sum, pair) => sum + pair.key.length + pair.value.length, 1);
      limit = Math.ceil(Math.min(SEARCH_BATCH, 4 * limit, (limit * SEARCH_BYTES) / bytes));
    }
  }
}
