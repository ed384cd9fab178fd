import type { ByteString } from '../../lib/index.ts';
import { type Row, type RowRange, TABLES, type TableName, type Write } from './backend/backend.ts';
import type { DerivedTable } from './derived-rows.ts';
import { type OrderedMap, orderedMap } from './ordered-map.ts';
import { EMPTY_VALUE } from './record.ts';

/** Approximate memory per row in addition to its bytes. */
const ROW_OVERHEAD_BYTES = 100;

const newTable = () => orderedMap<Buffer | null>();

/** Ordered changes that aren't in the backend yet. `null` is a tombstone: it marks a removed row. */
export class Memtable {
  readonly #tables = new Map<TableName, OrderedMap<Buffer | null>>();
  #derived: Map<TableName, DerivedTable> | undefined;
  /** Number of stored rows; a row written twice counts once. */
  #rows = 0;
  #bytes = 0;

  get rows(): number {
    return this.#rows;
  }

  /** Approximate memory in use. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether there are rows that {@link rows} and {@link bytes} don't count. Together, they may not fit into memory. */
  get hasDerivedRows(): boolean {
    return this.#derived !== undefined;
  }

  get(table: TableName, key: ByteString): Buffer | null | undefined {
    const stored = this.#tables.get(table)?.get(key);
    return stored === undefined ? this.#derived?.get(table)?.get(key) : stored;
  }

  /** Adds rows that are computed when they are read. A stored row with the same key takes precedence. */
  derive(table: TableName, rows: DerivedTable): void {
    this.#derived ??= new Map();
    this.#derived.set(table, rows);
  }

  set(name: TableName, key: ByteString, value: Buffer | null): void {
    const table = this.#tables.getOrInsertComputed(name, newTable);
    if (table.set(key, value)) {
      this.#rows++;
      this.#bytes += key.length + ROW_OVERHEAD_BYTES;
    }
    // Overwritten values stay counted, so this is an upper bound.
    this.#bytes += value?.length ?? 0;
  }

  /**
   * The stored rows as one batch, in the order of `TABLES`. A deletion moves a value from `latest` to `past`, and in this order, the
   * copy reuses the pages of the original. Otherwise, deleting all keys would double the database.
   */
  writes(): Write[] {
    const writes: Write[] = [];
    for (const table of TABLES) {
      this.#tables.get(table)?.forEachPair((key, value) => {
        writes.push({ table, key, value: value ?? undefined });
      });
    }
    return writes;
  }

  /**
   * The stored rows one at a time, for callers that can't afford to build the whole list. Nothing may be set meanwhile.
   */
  *iterateWrites(): Generator<Write, void, void> {
    for (const table of TABLES) {
      for (const [key, value] of this.#tables.get(table)?.entries() ?? [])
        yield { table, key, value: value ?? undefined };
    }
  }

  /** A table's derived rows in order, including those that a stored row hides. */
  derivedRows(table: TableName): IteratorObject<[ByteString, Buffer | null]> {
    return Iterator.from(this.#derived?.get(table)?.entries() ?? []);
  }

  /** Adds to `cursors` those over a table's stored and derived rows, unless the range has none. */
  openCursors(table: TableName, { start, end, reverse = false }: RowRange, cursors: Cursor[]): void {
    const add = (pairs: Pairs | undefined): void => {
      const cursor = pairs && new MemtableCursor(pairs, start, end, reverse);
      if (cursor?.key !== undefined) cursors.push(cursor);
    };
    const stored = this.#tables.get(table);
    add(reverse ? stored?.entriesReversed(end, undefined, true) : stored?.entries(start));
    add(this.#derived?.get(table)?.entries(reverse ? end : start, reverse));
  }
}

type Pairs = Iterator<[ByteString, Buffer | null]>;

/** Iterates over rows in order. A `value` of null means that the row is removed here, hiding any row below. */
export interface Cursor {
  /** Undefined at the end. */
  readonly key: ByteString | undefined;
  readonly value: Buffer | null;
  advance(): void;
}

class MemtableCursor implements Cursor {
  key: ByteString | undefined;
  value: Buffer | null = null;
  readonly #pairs: Pairs;
  readonly #isPastEnd: (key: ByteString) => boolean;

  constructor(pairs: Pairs, start: ByteString, end: ByteString | undefined, reverse: boolean) {
    this.#pairs = pairs;
    this.#isPastEnd = reverse ? (key) => key < start : (key) => end !== undefined && key >= end;
    this.advance();
  }

  advance(): void {
    const next = this.#pairs.next();
    if (next.done === true || this.#isPastEnd(next.value[0])) {
      this.key = undefined;
      return;
    }
    [this.key, this.value] = next.value;
  }
}

/** Iterates over the rows of a source that is read in chunks. */
class ChunkCursor implements Cursor {
  key: ByteString | undefined;
  value: Buffer | null = null;
  readonly #read: (after: ByteString | undefined) => readonly Row[];
  #chunk: readonly Row[];
  #at = -1;

  /** `read` returns the first chunk, or the one after a key; an empty chunk ends the iteration. */
  constructor(read: (after: ByteString | undefined) => readonly Row[]) {
    this.#read = read;
    this.#chunk = read(undefined);
    this.advance();
  }

  advance(): void {
    if (++this.#at === this.#chunk.length && this.#at > 0) {
      this.#chunk = this.#read(this.#chunk[this.#at - 1]?.key);
      this.#at = 0;
    }
    const row = this.#chunk[this.#at];
    this.key = row?.key;
    this.value = row?.value ?? null;
  }
}

/** Merges the rows of memtables (newest first) with those of the source below them, in order, up to the limit. */
export function mergedRange(
  memtables: readonly Memtable[],
  below: RowSource,
  table: TableName,
  range: RowRange,
): Row[] {
  const cursors = openCursors(memtables, below, table, range);
  if (cursors === undefined) return below.range(table, range);
  return merge(cursors, range, Number.POSITIVE_INFINITY).rows;
}

/**
 * Part of a range that was scanned in a bounded number of steps, including removed rows and the rows that they hide.
 */
export interface Chunk {
  readonly rows: readonly Row[];
  /** The last key scanned if there may be more after it; undefined if the whole range was scanned. */
  readonly resumeAfter: ByteString | undefined;
}

/**
 * The first rows of a range, scanning at most `limit` rows of each source. This bounds the work even if a hundred
 * thousand removed rows aren't in the backend yet.
 */
export function mergedChunk(
  memtables: readonly Memtable[],
  below: RowSource,
  table: TableName,
  range: RowRange,
): Chunk {
  const cursors = openCursors(memtables, below, table, range);
  if (cursors !== undefined) return merge(cursors, range, range.limit);
  const rows = below.range(table, range);
  return { rows, resumeAfter: rows.length < range.limit ? undefined : rows.at(-1)?.key };
}

/** The rows below the memtables, that is, the backend. */
interface RowSource {
  range(table: TableName, range: RowRange): Row[];
}

/** Opens a cursor on each source, newest first; undefined if no memtable has rows in the range. */
function openCursors(
  memtables: readonly Memtable[],
  below: RowSource,
  table: TableName,
  range: RowRange,
): readonly Cursor[] | undefined {
  const { limit, reverse = false } = range;
  const cursors: Cursor[] = [];
  for (const memtable of memtables) memtable.openCursors(table, range, cursors);
  if (cursors.length === 0) return undefined;
  let ended = false;
  cursors.push(
    new ChunkCursor((after) => {
      if (ended) return [];
      const from =
        after === undefined ? range : { ...range, ...(reverse ? { end: after } : { start: `${after}\0` }) };
      const rows = below.range(table, from);
      ended = rows.length < limit;
      return rows;
    }),
  );
  return cursors;
}

/** Merges the rows of several cursors in order, up to `limit` keys; for equal keys the first cursor wins. */
function merge(
  cursors: readonly Cursor[],
  { limit, reverse = false, keysOnly = false }: RowRange,
  steps: number,
): Chunk & { readonly rows: Row[] } {
  const rows: Row[] = [];
  let resumeAfter: ByteString | undefined;
  for (let step = 0; rows.length < limit && step < steps; step++) {
    let key: ByteString | undefined;
    let value: Buffer | null = null;
    for (const cursor of cursors) {
      if (cursor.key === undefined) continue;
      if (key === undefined || (reverse ? cursor.key > key : cursor.key < key)) {
        key = cursor.key;
        value = cursor.value;
      }
    }
    if (key === undefined) return { rows, resumeAfter: undefined };
    for (const cursor of cursors) if (cursor.key === key) cursor.advance();
    if (value !== null) rows.push({ key, value: keysOnly ? EMPTY_VALUE : value });
    resumeAfter = key;
  }
  return { rows, resumeAfter };
}
