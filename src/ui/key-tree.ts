import { ALL_KEYS, type ByteString, isReservedKey, type KeyRange, prefixEnd } from '../lib/index.ts';
import { textMatcher } from './api/bytes.ts';
import { type KeyValue, readRange, readRanges } from './api/kv.ts';
import { isMasked } from './masking.ts';

/** A key, or a directory: all keys that share a prefix up to the next slash. */
export interface TreeEntry {
  readonly path: ByteString;
  readonly isDirectory: boolean;
  /** The value of a key; undefined if the page has exceeded {@link MAX_PAGE_VALUE_BYTES}. */
  readonly value?: ByteString | undefined;
  /** The number of keys in a directory. */
  readonly count?: number;
}

export interface TreePage {
  readonly entries: readonly TreeEntry[];
  /** The first key of the next page; undefined on the last page. */
  readonly next: ByteString | undefined;
}

const PAGE_SIZE = 100;
/** Keys to read with one request. This exceeds the page size, because many of them may belong to the same directory. */
const LIST_BATCH_SIZE = 1_000;

/** Returns the part of a range that lies in a directory. */
export function clampToDirectory(directory: ByteString, { key, end }: KeyRange): KeyRange {
  const last = prefixEnd(directory);
  return { key: key > directory ? key : directory, end: end === '\0' || end > last ? last : end };
}

/**
 * Lists one page of a directory's direct children. After each batch, the scan skips the rest of the last key's
 * subdirectory, so its time depends on the number of entries and not on the number of keys below them.
 */
export async function listDirectory(
  directory: ByteString,
  range: KeyRange,
  from = range.key,
): Promise<TreePage> {
  const entries: TreeEntry[] = [];
  for (let next = from; entries.length <= PAGE_SIZE;) {
    const { pairs, hasMore } = await readRange({ key: next, end: range.end }, LIST_BATCH_SIZE, true);
    for (const { key } of pairs) {
      const slash = key.indexOf('/', directory.length);
      const entry =
        slash === -1
          ? { path: key, isDirectory: false }
          : { path: key.slice(0, slash + 1), isDirectory: true };
      const last = entries.at(-1);
      if (isReservedKey(entry.path) || (last?.path === entry.path && last.isDirectory && entry.isDirectory))
        continue;
      entries.push(entry);
    }
    const last = pairs.at(-1)?.key;
    if (!hasMore || last === undefined) break;
    const slash = last.indexOf('/', directory.length);
    next = slash === -1 ? `${last}\0` : prefixEnd(last.slice(0, slash + 1));
  }
  return { entries: await withDetails(entries.slice(0, PAGE_SIZE), range), next: entries[PAGE_SIZE]?.path };
}

/** Number of values to read with one request. */
const VALUE_BATCH_SIZE = 10;
/** Once the values of a page add up to this size, its remaining values aren't read. */
const MAX_PAGE_VALUE_BYTES = 500_000;

/** Adds the values of keys, and the key counts of directories. */
async function withDetails(entries: readonly TreeEntry[], range: KeyRange): Promise<readonly TreeEntry[]> {
  const directories = entries.filter(({ isDirectory }) => isDirectory).map(({ path }) => path);
  const keys = entries.filter(({ isDirectory }) => !isDirectory).map(({ path }) => path);
  const details = new Map<ByteString, Pick<TreeEntry, 'value' | 'count'>>();
  const sizes = await readRanges(
    directories.map((path) => clampToDirectory(path, range)),
    true,
  );
  for (const [index, { count }] of sizes.entries()) details.set(directories[index] ?? '', { count });
  for (
    let index = 0, bytes = 0;
    index < keys.length && bytes < MAX_PAGE_VALUE_BYTES;
    index += VALUE_BATCH_SIZE
  ) {
    const batch = keys.slice(index, index + VALUE_BATCH_SIZE).map((key) => ({ key, end: '' }));
    for (const { key, value } of (await readRanges(batch)).flatMap(({ pairs }) => pairs)) {
      details.set(key, { value });
      bytes += value.length;
    }
  }
  return entries.map((entry) => ({ ...entry, ...details.get(entry.path) }));
}

export interface SearchResult {
  readonly entries: readonly TreeEntry[];
  /** Number of keys that were scanned. */
  readonly searched: number;
  readonly isComplete: boolean;
}

const MAX_MATCHES = 100;
const MAX_SEARCHED = 500_000;
const SEARCH_BATCH_SIZE = 5_000;
/** Target size of a response. The size of each batch is estimated from the previous one. */
const SEARCH_BATCH_BYTES = 1_000_000;

/**
 * Searches case-insensitively, first the names of the keys and then the values that aren't masked. Yields all matches
 * so far after each batch.
 */
export async function* searchKeys(
  text: string,
  ranges: readonly KeyRange[],
  signal: AbortSignal,
): AsyncGenerator<SearchResult, void> {
  const matches = textMatcher(text);
  let entries: readonly TreeEntry[] = [];
  let isComplete = true;
  let total = 0;
  for (const isByName of [true, false]) {
    let searched = 0;
    for await (const pairs of scanRanges(ranges, isByName)) {
      if (signal.aborted) return;
      searched += pairs.length;
      total = Math.max(total, searched);
      const matching = pairs.filter(
        ({ key, value }) =>
          matches(key) === isByName && (isByName || (matches(value) && !isMasked(key, value))),
      );
      entries = [...entries, ...matching.map(({ key, value }) => ({ path: key, isDirectory: false, value }))];
      isComplete = entries.length <= MAX_MATCHES && searched < MAX_SEARCHED;
      entries = entries.slice(0, MAX_MATCHES);
      yield { entries, searched: total, isComplete };
      if (!isComplete) break;
    }
    if (isByName) entries = await withDetails(entries, ALL_KEYS);
    if (!isComplete) break;
  }
  yield { entries, searched: total, isComplete };
}

async function* scanRanges(
  ranges: readonly KeyRange[],
  keysOnly: boolean,
): AsyncGenerator<readonly KeyValue[], void> {
  let limit = keysOnly ? SEARCH_BATCH_SIZE : PAGE_SIZE;
  for (const { key, end } of ranges) {
    for (let next = key, hasMore = true; hasMore;) {
      const batch = await readRange({ key: next, end }, end === '' ? 1 : limit, keysOnly);
      yield batch.pairs;
      const last = batch.pairs.at(-1)?.key;
      hasMore = batch.hasMore && last !== undefined;
      next = `${last}\0`;
      const bytes = batch.pairs.reduce((sum, pair) => sum + pair.key.length + pair.value.length, 1);
      limit = Math.ceil(Math.min(SEARCH_BATCH_SIZE, 4 * limit, (limit * SEARCH_BATCH_BYTES) / bytes));
    }
  }
}
