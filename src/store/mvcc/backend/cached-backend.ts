/*
 * A cache of recently read rows, in front of another backend.
 *
 * The cache consists of *spans*. A span is an interval of keys, with all rows that a table has in that interval. So it
 * also says which keys are absent, and that is what most reads of the v2 API ask. The spans of a table don't overlap.
 * After a read of the range [b, e), and of the missing key g, a table with the rows a, c, d and f has these spans:
 *
 *   a   [b  c  d  e)   f   [g]
 *
 * Three rules keep every span true:
 *
 * 1. A span is the result of one read of the backend, which returns only committed and verified rows. It never changes.
 * 2. Before the backend gets a write, the span that contains its key is dropped.
 * 3. No span is added while a batch is being written, because that batch may commit at any moment.
 *
 * So each span holds both before and after a batch, and it doesn't matter whether the batch commits, fails or is retried.
 * `defrag` and a received snapshot replace the whole backend, and with it the cache.
 *
 * A full cache accepts nothing, and evicts nothing to make room. So a scan that is larger than the cache bypasses it from
 * there on, and doesn't displace what other clients read. Instead, a periodic sweep drops the spans that no read has used
 * since the sweep before. That also empties the cache of an idle member.
 */
import { type ByteString, defer, INFINITY, toByteString, toBytes } from '../../../lib/index.ts';
import type { Clock, Timer } from '../../../lib/io/index.ts';
import { type OrderedMap, orderedMap } from '../ordered-map.ts';
import { EMPTY_VALUE } from '../record.ts';
import {
  type Backend,
  type BackendCopy,
  HISTORY_TABLES,
  type Row,
  type RowRange,
  type StateSize,
  TABLES,
  type TableName,
  type Write,
} from './backend.ts';

const MAX_BYTES = 8 * 1024 * 1024;
const SWEEP_INTERVAL_MS = 3_000;
/** The approximate memory that the objects of a span and of a row take, besides the keys and values. */
const SPAN_OVERHEAD_BYTES = 400;
const ROW_OVERHEAD_BYTES = 200;

/** The history isn't cached, because most of its rows are read only once, by the compaction that removes them. */
const CACHED_TABLES = TABLES.filter((table) => !HISTORY_TABLES.includes(table));

interface Span {
  /** Inclusive. */
  readonly start: ByteString;
  /** Exclusive; `INFINITY` if the span reaches the end of the table. */
  readonly end: ByteString;
  /** Sorted by key. */
  readonly rows: readonly Row[];
  readonly bytes: number;
  /** Whether a read has created or used the span since the last sweep. */
  isUsed: boolean;
}

/** The spans of a table, by their start. */
type Spans = OrderedMap<Span>;

export class CachedBackend implements Backend {
  readonly #backend: Backend;
  readonly #clock: Clock;
  readonly #maxBytes: number;
  readonly #tables = new Map<TableName, Spans>(CACHED_TABLES.map((table) => [table, orderedMap()]));
  #bytes = 0;
  #isWriting = false;
  /** Runs only while there are spans, so that an idle member doesn't wake up. */
  #sweepTimer: Timer | undefined;

  /** From now on, all writes to `backend` must go through this object. */
  constructor(backend: Backend, clock: Clock, maxBytes = MAX_BYTES) {
    this.#backend = backend;
    this.#clock = clock;
    this.#maxBytes = maxBytes;
  }

  get(table: TableName, key: ByteString): Buffer | undefined {
    const spans = this.#tables.get(table);
    if (spans === undefined) return this.#backend.get(table, key);
    const span = spanAt(spans, key);
    if (span !== undefined) {
      span.isUsed = true;
      const row = span.rows[firstIndexFrom(span.rows, key)];
      return row?.key === key ? row.value : undefined;
    }
    const value = this.#backend.get(table, key);
    const start = copyOf(key);
    this.#add(spans, start, `${start}\0`, value === undefined ? [] : [{ key: start, value }]);
    return value;
  }

  /** Takes the beginning of the range from adjacent spans, as far as they reach, and reads the rest from the backend. */
  range(table: TableName, range: RowRange): Row[] {
    const { end = INFINITY, limit, keysOnly = false } = range;
    const spans = this.#tables.get(table);
    if (spans === undefined || range.reverse || range.bypassesCache || limit <= 0 || end <= range.start)
      return this.#backend.range(table, range);

    const rows: Row[] = [];
    let { start } = range;
    for (let span = spanAt(spans, start); span !== undefined; span = spans.get(start)) {
      span.isUsed = true;
      const first = firstIndexFrom(span.rows, start);
      const last = Math.min(firstIndexFrom(span.rows, end), first + limit - rows.length);
      for (const row of span.rows.slice(first, last))
        rows.push(keysOnly ? { key: row.key, value: EMPTY_VALUE } : row);
      if (rows.length === limit || span.end >= end) return rows;
      start = span.end;
    }

    const wanted = limit - rows.length;
    const rest = this.#backend.range(table, { ...range, start, limit: wanted });
    // A result that has reached its limit says nothing about the keys after its last row.
    const reached = rest.length === wanted ? `${rest.at(-1)?.key}\0` : copyOf(end);
    if (!keysOnly && !range.omitsLargeValues) this.#add(spans, copyOf(start), reached, rest);
    return rows.concat(rest);
  }

  async write(writes: Iterable<Write>): Promise<void> {
    this.#isWriting = true;
    using _ = defer(() => (this.#isWriting = false));
    await this.#backend.write({ [Symbol.iterator]: () => this.#invalidating(writes) });
  }

  regionOf(table: TableName, key: ByteString): number {
    return this.#backend.regionOf(table, key);
  }

  size(): StateSize {
    return this.#backend.size();
  }

  copy(): Promise<BackendCopy> {
    return this.#backend.copy();
  }

  close(): Promise<void> {
    this.#sweepTimer?.cancel();
    // Later reads go to the backend, which refuses them.
    this.#tables.clear();
    return this.#backend.close();
  }

  /** Drops each write's span when the backend asks for that write. So a long batch is spread over its time slices. */
  *#invalidating(writes: Iterable<Write>): Generator<Write, void, void> {
    for (const write of writes) {
      const spans = this.#tables.get(write.table);
      const span = spans && spanAt(spans, write.key);
      if (span !== undefined) {
        spans?.delete(span.start);
        this.#bytes -= span.bytes;
      }
      yield write;
    }
  }

  /** Adds a span in place of those that begin within it. No other span may contain `start`. */
  #add(spans: Spans, start: ByteString, end: ByteString, rows: readonly Row[]): void {
    if (this.#isWriting) return;
    let bytes = SPAN_OVERHEAD_BYTES + start.length + end.length;
    for (const { key, value } of rows) bytes += ROW_OVERHEAD_BYTES + key.length + value.length;
    if (this.#bytes + bytes > this.#maxBytes) return;
    spans.editRange(start, end, false, (_, span) => this.#evict(span));
    spans.set(start, { start, end, rows, bytes, isUsed: true });
    this.#bytes += bytes;
    this.#scheduleSweep();
  }

  #scheduleSweep(): void {
    this.#sweepTimer ??= this.#clock.schedule(SWEEP_INTERVAL_MS, () => {
      this.#sweepTimer = undefined;
      for (const spans of this.#tables.values()) {
        spans.editAll((_, span) => (span.isUsed ? undefined : this.#evict(span)));
        for (const span of spans.values()) span.isUsed = false;
      }
      if (this.#bytes > 0) this.#scheduleSweep();
    });
  }

  /** For a callback of `editRange` or `editAll`: the result makes the map delete the span. */
  #evict(span: Span): { delete: true } {
    this.#bytes -= span.bytes;
    return { delete: true };
  }
}

/** The span whose interval contains the key. */
function spanAt(spans: Spans, key: ByteString): Span | undefined {
  const span = spans.getPairOrNextLower(key)?.[1];
  return span !== undefined && key < span.end ? span : undefined;
}

/** The index of the first row whose key isn't smaller than `key`, by binary search. */
function firstIndexFrom(rows: readonly Row[], key: ByteString): number {
  let low = 0;
  let high = rows.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((rows[middle] as Row).key < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** A caller's key may be a substring of a large request, which the cache must not keep in memory. */
function copyOf(key: ByteString): ByteString {
  return key === INFINITY ? key : toByteString(toBytes(key));
}
