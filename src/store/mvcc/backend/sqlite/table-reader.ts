import { asBuffer, type ByteString, toBytes } from '../../../../lib/index.ts';
import { EMPTY_VALUE } from '../../record.ts';
import type { Row, RowRange, TableName } from '../backend.ts';
import type { Connection, Statement } from './driver.ts';
import { CorruptionError } from './errors.ts';
import { HEADER_BYTES, type Header, keyChecksum, readHeader, rowChecksum } from './row-format.ts';

/** Bounds for a whole table. No stored key is empty, or as long as the second bound. */
const BEFORE_ALL = '\0';
const AFTER_ALL = '\xff'.repeat(2_000);

const QUERY_ROWS = 512;
/** The most bytes of values that a query returns. It leaves out each value that is longer than its row's share of them. */
const QUERY_VALUE_BYTES = 2 * 1024 * 1024;

/** Rows are stored in the order of their numbers. This many of them have at most a megabyte in shared pages. */
const REGION_ROWS = 256;
/** All smaller values count as one region. Visiting the indexes out of order would cost more than their pages are worth. */
const REGION_MIN_VALUE_BYTES = 256;

/** A query whose result is the header, key and perhaps value of its rows, joined into one blob; null without rows. */
type RowQuery = Statement<{ readonly joined: Uint8Array | null }>;

/**
 * Reads the rows of one table, and throws {@link CorruptionError} if the result could be wrong. The table must not
 * change during a call.
 *
 * A checksum shows that a row is right, but not that none is missing: a damaged key hides its own row, and misleads the
 * search for others. Such a search ends next to the damaged key, or at the edge of the wrong page. So the rows on both
 * sides of a result are verified too, and must be in order.
 *
 * Each query returns a single blob, because the bindings allocate a buffer for each blob, and that costs several times
 * as much as SQLite needs to find a row. `self-test.ts` checks what that assumes of SQLite.
 */
export class TableReader {
  readonly #table: TableName;
  /**
   * The first row from a key on, with its value if it has exactly that key. Otherwise the result of {@link #lastBefore}
   * follows instead, which saves a query for each put of a new key.
   */
  readonly #firstFrom: RowQuery;
  /** The last row before a key, without its value. */
  readonly #lastBefore: RowQuery;
  /** Parameters: the start and end of a range, the length of the longest value to include, and the limit. */
  readonly #ascending: RowQuery;
  readonly #descending: RowQuery;
  readonly #region: Statement<{ readonly region: number }>;

  constructor(connection: Connection, table: TableName) {
    this.#table = table;
    const lastBefore = `
      SELECT CAST(concat(header, key) AS BLOB) AS joined
      FROM ${table} WHERE key < ?1 ORDER BY key DESC LIMIT 1`;
    this.#lastBefore = connection.prepare(lastBefore);
    this.#firstFrom = connection.prepare(`
      SELECT CAST(concat(header, key, iif(key = ?1, value, (${lastBefore}))) AS BLOB) AS joined
      FROM ${table} WHERE key >= ?1 ORDER BY key LIMIT 1`);
    // Without the plus sign, SQLite compiles the statement again for each limit.
    const range = (order: 'ASC' | 'DESC') => `
      SELECT CAST(group_concat(part, '') AS BLOB) AS joined FROM (
        SELECT concat(header, key, iif(length(value) <= ?3, value, NULL)) AS part
        FROM ${table} WHERE key >= ?1 AND key < ?2 ORDER BY key ${order} LIMIT +?4)`;
    this.#ascending = connection.prepare(range('ASC'));
    this.#descending = connection.prepare(range('DESC'));
    this.#region = connection.prepare(`
      SELECT CAST(rowid / ${REGION_ROWS} AS REAL) AS region
      FROM ${table} WHERE key = ? AND length(value) >= ${REGION_MIN_VALUE_BYTES}`);
  }

  regionOf(key: ByteString): number {
    return this.#region.get(toBytes(key))?.region ?? -1;
  }

  get(key: ByteString): Buffer | undefined {
    if (key === '') return undefined;
    const bound = toBytes(key);
    const rows = this.#parse(this.#firstFrom.get(bound));
    if (rows.isDone) {
      this.#checkNoneBefore(bound, key);
      return undefined;
    }
    const next = rows.key();
    if (next === key) return rows.value();
    if (next < key || (!rows.isDone && rows.key() >= key)) throw this.#orderError();
    return undefined;
  }

  /** With `maxBytes`, the result ends early, after the row with which its values have reached that size. */
  range(range: RowRange, maxBytes = Number.POSITIVE_INFINITY): Row[] {
    const { limit, reverse = false, keysOnly = false, omitsLargeValues = false } = range;
    const start = range.start || BEFORE_ALL;
    const end = range.end ?? AFTER_ALL;
    const rows: Row[] = [];
    if (limit <= 0 || end <= start) return rows;

    // The part of the range that hasn't been read yet.
    let low = start;
    let high = end;
    let bytes = 0;
    let isExhausted = false;
    const query = reverse ? this.#descending : this.#ascending;
    while (!isExhausted && rows.length < limit && bytes < maxBytes) {
      const wanted = Math.min(limit - rows.length, QUERY_ROWS);
      const expected = rows.length + wanted;
      const longestValue = keysOnly ? 0 : Math.floor(QUERY_VALUE_BYTES / wanted);
      const joined = this.#parse(query.get(toBytes(low), toBytes(high), longestValue, wanted));
      let last: ByteString | undefined;
      while (!joined.isDone && bytes < maxBytes) {
        const key = joined.key();
        const isInOrder = last === undefined || (reverse ? key < last : key > last);
        if (!isInOrder || key < low || key >= high) throw this.#orderError();
        const isOmitted = keysOnly || (omitsLargeValues && joined.valueLength > longestValue);
        const value = isOmitted ? EMPTY_VALUE : this.#valueOf(key, joined, longestValue);
        rows.push({ key, value });
        bytes += value.length;
        last = key;
      }
      isExhausted = joined.isDone && rows.length < expected;

      // The neighbour on the side where the search began, and then the one where it has ended.
      if (reverse) this.#checkNoneFrom(toBytes(high), high);
      else this.#checkNoneBefore(toBytes(low), low);
      if (last === undefined) break;
      if (reverse) high = last;
      else low = `${last}\0`;
    }
    if (isExhausted && reverse) this.#checkNoneBefore(toBytes(high), start);
    if (isExhausted && !reverse) this.#checkNoneFrom(toBytes(low), end);
    return rows;
  }

  /** A large value isn't in the result of a range's query, and gets a query of its own. */
  #valueOf(key: ByteString, joined: JoinedRows, longestValue: number): Buffer {
    const value = joined.valueLength <= longestValue ? joined.value() : this.get(key);
    if (value === undefined) throw this.#orderError();
    return value;
  }

  /** Checks that the last row before `bound` is intact, and comes before `start`. */
  #checkNoneBefore(bound: Buffer, start: ByteString): void {
    const previous = this.#parse(this.#lastBefore.get(bound));
    if (!previous.isDone && previous.key() >= start) throw this.#orderError();
  }

  /** Checks that the first row from `bound` on is intact, and doesn't come before `end`. */
  #checkNoneFrom(bound: Buffer, end: ByteString): void {
    const next = this.#parse(this.#firstFrom.get(bound));
    if (!next.isDone && next.key() < end) throw this.#orderError();
  }

  #parse(result: ReturnType<RowQuery['get']>): JoinedRows {
    return new JoinedRows(this.#table, result?.joined ? asBuffer(result.joined) : EMPTY_VALUE);
  }

  #orderError(): CorruptionError {
    return new CorruptionError(`the rows of table ${this.#table} are out of order`);
  }
}

/** Splits the result of a {@link RowQuery} into keys and values, and verifies their checksums. */
class JoinedRows {
  readonly #table: TableName;
  readonly #bytes: Buffer;
  #at = 0;
  /** The header of the row whose key was read last. */
  #header: Header | undefined;

  constructor(table: TableName, bytes: Buffer) {
    this.#table = table;
    this.#bytes = bytes;
  }

  get isDone(): boolean {
    return this.#at >= this.#bytes.length;
  }

  /** The length of the value that belongs to the last {@link key}. */
  get valueLength(): number {
    return this.#header?.valueLength ?? 0;
  }

  /** Reads the header and the key of the next row. */
  key(): ByteString {
    const start = this.#at + HEADER_BYTES;
    if (start > this.#bytes.length) throw this.#checksumError('key');
    this.#header = readHeader(this.#bytes, this.#at);
    this.#at = start + this.#header.keyLength;
    const key = this.#bytes.toString('latin1', start, this.#at);
    if (keyChecksum(this.#table, key) !== this.#header.keyChecksum) throw this.#checksumError('key');
    return key;
  }

  /** Reads the value that follows the last {@link key}. Must be called if, and only if, the query has included it. */
  value(): Buffer {
    const start = this.#at;
    this.#at += this.valueLength;
    const value = this.#bytes.subarray(start, this.#at);
    const header = this.#header;
    if (header === undefined || rowChecksum(header.keyChecksum, value) !== header.rowChecksum)
      throw this.#checksumError('value');
    return value;
  }

  #checksumError(part: 'key' | 'value'): CorruptionError {
    return new CorruptionError(`a ${part} in table ${this.#table} does not match its checksum`);
  }
}
