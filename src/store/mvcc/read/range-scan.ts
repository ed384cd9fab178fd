import type { ByteString, SliceBudget, Sliced } from '../../../lib/index.ts';
import type { Row } from '../backend/backend.ts';
import { type Bounds, latestBounds } from '../keys.ts';
import { createRevisionOf, decodeRecord, EMPTY_VALUE, modRevisionOf } from '../record.ts';
import type { TableAccess } from '../table-access.ts';
import type { KeyRange, KeyValue, RangeQuery, RangeResult, SortTarget } from '../types.ts';
import type { KnownCounts } from './known-counts.ts';
import { RevisionScan } from './revision-scan.ts';

/**
 * Rows per time slice, after which the read yields to the event loop. A read that needs no more than this returns
 * synchronously.
 */
export const SLICE_ROWS = 1_000;
/** Rows read from a table at once; fewer if they are large. */
const CHUNK_ROWS = 250;
/** Few, because the size of the rows isn't known yet. */
const INITIAL_CHUNK_ROWS = 8;
const CHUNK_BYTES = 256 * 1024;
/**
 * Bytes after which a slice ends early. Every active read gets a slice in each iteration of the event loop, and a put needs
 * several iterations.
 */
const SLICE_BYTES = 256 * 1024;
/** When a sorted read has this many matches beyond the limit, it drops those that can't be in the result. */
const PRUNE_SLACK = 1_000;

/** The result of reading a single key; `kv` is its value at the requested revision. */
export function singleKeyResult(
  query: RangeQuery,
  kv: KeyValue | undefined,
  storeRevision: number,
): RangeResult {
  const { countOnly, keysOnly } = query;
  const kvs: KeyValue[] = [];
  if (kv !== undefined && !countOnly && withinRevisionBounds(query, kv.modRevision, kv.createRevision)) {
    kvs.push(keysOnly ? { ...kv, value: EMPTY_VALUE } : kv);
  }
  return { kvs, count: kv === undefined ? 0 : 1, more: false, revision: storeRevision };
}

function withinRevisionBounds(query: RangeQuery, modified: number, created: number): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = query;
  return (
    (minModRevision === 0 || modified >= minModRevision) &&
    (maxModRevision === 0 || modified <= maxModRevision) &&
    (minCreateRevision === 0 || created >= minCreateRevision) &&
    (maxCreateRevision === 0 || created <= maxCreateRevision)
  );
}

/** Reads one range of keys at one revision, in as many time slices as necessary. */
export class RangeScan {
  readonly #tables: TableAccess;
  readonly #query: RangeQuery;
  readonly #revision: number;
  readonly #storeRevision: number;
  readonly #bounds: Bounds;
  readonly #filtered: boolean;
  readonly #compare: ((a: KeyValue, b: KeyValue) => number) | undefined;
  #versions: RevisionScan | undefined;
  #next: ByteString;
  #done = false;
  #count = 0;
  readonly #counts: KnownCounts | undefined;
  readonly #countsFrom: ReadonlyMap<ByteString, number> | undefined;
  /** The final count, once the scan has met a key from which an earlier one has counted. */
  #knownTotal: number | undefined;
  /** The keys at which a later read may begin, this page or the next one, each with the number of keys before it. */
  readonly #pageStarts: [key: ByteString, before: number][] = [];
  #matches = 0;
  /** Whether there are more matches than the result can hold. */
  #isTruncated = false;
  #resultBytes = 0;
  #kvs: KeyValue[] = [];
  #sliceBytes = 0;
  #chunkRows = INITIAL_CHUNK_ROWS;

  /** `revision` is the revision to read at, `storeRevision` the current one. `counts` is for committed revisions only. */
  constructor(
    tables: TableAccess,
    query: RangeQuery,
    revision: number,
    storeRevision: number,
    counts?: KnownCounts,
  ) {
    this.#tables = tables;
    this.#query = query;
    this.#revision = revision;
    this.#storeRevision = storeRevision;
    this.#bounds = latestBounds(query.key, query.end);
    this.#next = this.#bounds.start;
    this.#filtered =
      query.minModRevision !== 0 ||
      query.maxModRevision !== 0 ||
      query.minCreateRevision !== 0 ||
      query.maxCreateRevision !== 0;
    this.#compare = comparator(query);
    this.#counts = (query.limit > 0 || query.countOnly) && query.skipCount !== true ? counts : undefined;
    this.#countsFrom = this.#counts?.upTo(query.end, revision);
  }

  get done(): boolean {
    return this.#done;
  }

  /** Continues for about `rows` rows and returns how many were read; `storeRevision` is the current revision. */
  slice(rows: number, storeRevision: number): number {
    this.#sliceBytes = 0;
    let visited = 0;
    while (!this.#done && visited < rows && this.#sliceBytes < SLICE_BYTES) {
      const limit = Math.min(this.#chunkRows, rows - visited, this.#rowsNeeded);
      visited += storeRevision === this.#revision ? this.#readLatest(limit) : this.#readVersions(limit);
      if (this.#query.skipCount === true && this.#isTruncated) this.#done = true;
      if (this.#knownTotal !== undefined && this.#onlyCounts) this.#done = true;
    }
    if (this.#done) this.#recordCounts();
    return visited;
  }

  result(): RangeResult {
    const { limit, countOnly, keysOnly } = this.#query;
    if (this.#compare !== undefined) this.#kvs.sort(this.#compare);
    const kvs = limit > 0 ? this.#kvs.slice(0, limit) : this.#kvs;
    return {
      kvs: keysOnly ? kvs.map((kv) => ({ ...kv, value: EMPTY_VALUE })) : kvs,
      count: this.#total,
      more: this.#isTruncated || (!countOnly && limit > 0 && this.#matches > limit),
      revision: this.#storeRevision,
    };
  }

  get #total(): number {
    return this.#knownTotal ?? this.#count;
  }

  /** Whether further rows can change only the count. */
  get #onlyCounts(): boolean {
    return this.#query.countOnly || this.#isTruncated;
  }

  #countKey(key: ByteString): void {
    const remaining = this.#knownTotal === undefined ? this.#countsFrom?.get(key) : undefined;
    if (remaining !== undefined) this.#knownTotal = this.#count + remaining;
    else if (this.#count === 0) this.#pageStarts.push([key, 0]);
    this.#count++;
  }

  #recordCounts(): void {
    for (const [key, before] of this.#pageStarts)
      this.#counts?.add({ revision: this.#revision, key, end: this.#query.end, count: this.#total - before });
  }

  /**
   * Reads at the newest revision: every row of `latest` matches, and values aren't read if only the count is needed.
   */
  #readLatest(limit: number): number {
    const keysOnly = this.#onlyCounts;
    const { end } = this.#bounds;
    const { rows, resumeAfter } = this.#tables.chunk('latest', { start: this.#next, end, limit, keysOnly });
    for (const { key, value } of rows) {
      if (keysOnly) this.#countKey(key);
      else this.#visit(key, value);
    }
    this.#adaptChunkSize(rows);
    if (resumeAfter === undefined) this.#done = true;
    else this.#next = `${resumeAfter}\0`;
    return resumeAfter === undefined ? Math.max(rows.length, 1) : limit;
  }

  /** Reads at an older revision, or after the store has moved on since the read began. */
  #readVersions(limit: number): number {
    const bounds = { start: this.#next, end: this.#bounds.end };
    this.#versions ??= new RevisionScan(this.#tables, bounds, this.#revision);
    const { visible, skipped } = this.#versions.slice(limit);
    for (const { key, value } of visible) this.#visit(key, value);
    this.#adaptChunkSize([...visible, ...skipped]);
    this.#done = this.#versions.done;
    return this.#done ? Math.max(visible.length + skipped.length, 1) : limit;
  }

  #adaptChunkSize(read: readonly Row[]): void {
    const bytes = read.reduce((sum, { value }) => sum + value.length, 0);
    this.#sliceBytes += bytes;
    const average = Math.max(bytes / Math.max(read.length, 1), 1);
    this.#chunkRows = Math.min(Math.max(Math.floor(CHUNK_BYTES / average), 1), CHUNK_ROWS);
  }

  /** How many more rows fill the result and show that there are further ones; infinite if that isn't known. */
  get #rowsNeeded(): number {
    const { limit, countOnly } = this.#query;
    const isKnown =
      limit > 0 && !countOnly && !this.#isTruncated && !this.#filtered && this.#compare === undefined;
    // Rows may be deleted or too new, so a scan never gets slower than it begins.
    return isKnown ? Math.max(limit + 1 - this.#kvs.length, INITIAL_CHUNK_ROWS) : Number.POSITIVE_INFINITY;
  }

  /** Whether the result can have no more pairs, if they are read in order. */
  get #isFull(): boolean {
    const { limit, maxBytes = Number.POSITIVE_INFINITY } = this.#query;
    return (limit > 0 && this.#kvs.length >= limit) || this.#resultBytes >= maxBytes;
  }

  #visit(key: ByteString, record: Buffer): void {
    this.#countKey(key);
    const { limit, keysOnly } = this.#query;
    if (this.#onlyCounts || !this.#matchesFilters(record)) return;
    this.#matches++;
    if (this.#compare === undefined && this.#isFull) {
      this.#isTruncated = true;
      this.#pageStarts.push([key, this.#count - 1]);
      return;
    }
    const byValue = this.#query.target === 'value' && this.#compare !== undefined;
    const kv = decodeRecord(key, record, !keysOnly || byValue);
    this.#kvs.push(kv);
    this.#resultBytes += key.length + kv.value.length;
    if (this.#compare !== undefined && limit > 0 && this.#kvs.length >= 2 * limit + PRUNE_SLACK) {
      this.#kvs.sort(this.#compare).length = limit;
    }
  }

  #matchesFilters(record: Buffer): boolean {
    return (
      !this.#filtered || withinRevisionBounds(this.#query, modRevisionOf(record), createRevisionOf(record))
    );
  }
}

const COMPARE: Record<SortTarget, (a: KeyValue, b: KeyValue) => number> = {
  key: (a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0),
  version: (a, b) => a.version - b.version,
  create: (a, b) => a.createRevision - b.createRevision,
  mod: (a, b) => a.modRevision - b.modRevision,
  value: (a, b) => a.value.compare(b.value),
};

/**
 * Undefined for key order, in which rows are read anyway. As in etcd, another sort target without an order sorts
 * ascending.
 */
function comparator({ order, target }: RangeQuery): ((a: KeyValue, b: KeyValue) => number) | undefined {
  if (target === 'key' && order !== 'descend') return undefined;
  const compare = COMPARE[target];
  return order === 'descend' ? (a, b) => compare(b, a) : compare;
}

/**
 * Reads a range to its end. `newest` is the store or the open transaction; the store may move on between time slices.
 */
export function* scanInSlices(
  scan: RangeScan,
  budget: SliceBudget,
  newest: { readonly revision: number },
): Sliced<RangeResult> {
  const maxRows = Math.min(SLICE_ROWS, budget.rows);
  while (!scan.done) if (budget.consume(scan.slice(maxRows, newest.revision))) yield;
  return scan.result();
}

/** A query for all of a range at the newest revision, sorted by key; `options` overrides the defaults. */
export function rangeQuery({ key, end }: KeyRange, options: Partial<RangeQuery> = {}): RangeQuery {
  return {
    key,
    end,
    revision: 0,
    limit: 0,
    order: 'none',
    target: 'key',
    keysOnly: false,
    countOnly: false,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
    ...options,
  };
}
