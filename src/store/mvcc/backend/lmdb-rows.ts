import type { ByteString } from '../../../lib/index.js';
import { EMPTY_VALUE } from '../record.js';
import type { Row, RowRange, TableName } from './backend.js';
import { copyValue, createCursor, type Table } from './lmdb-internals.js';
import {
  CHECKSUM_BYTES,
  keyChecksum,
  rowChecksum,
  storedKeyChecksum,
  storedRowChecksum,
  tableSeed,
} from './row-codec.js';

/**
 * Longer than any stored key, so that a bound selects the same rows if it is cut to this length. Clients may ask for
 * keys of any length, and lmdb throws above 1,978 bytes, which during apply would halt every member.
 */
const MAX_BOUND_BYTES = 1_970;
/** Explicit bounds for a whole table: lmdb's defaults are buffers, and a {@link Table} accepts only byte strings. */
const BEFORE_ALL = '\0';
const AFTER_ALL = '\xff'.repeat(MAX_BOUND_BYTES);

/**
 * Reads the rows of one table, and throws if the result could be wrong.
 *
 * A checksum shows that a row is right, but not that none is missing: a damaged key hides its own row, and misleads the
 * search for others. Such a search ends next to the damaged key, or at the edge of the wrong page. So the rows on both
 * sides of a result are verified too, and must be in order.
 */
export class TableReader {
  readonly #name: TableName;
  readonly #table: Table;
  readonly #seed: number;
  readonly #rowsFrom: ReturnType<typeof createCursor>;

  constructor(name: TableName, table: Table) {
    this.#name = name;
    this.#table = table;
    this.#seed = tableSeed(name);
    this.#rowsFrom = createCursor(table);
  }

  checksumOf(key: ByteString): number {
    return keyChecksum(this.#seed, key);
  }

  get(key: ByteString): Buffer | undefined {
    if (key === '' || key.length >= MAX_BOUND_BYTES) return undefined;
    const stored = this.#table.getBinaryFast(key);
    if (stored !== undefined) return this.#verifiedValue(this.#verifyKey(key, stored), stored);
    if (this.range({ start: key, end: `${key}\0`, limit: 1, keysOnly: true }).length > 0)
      throw this.#orderError();
    return undefined;
  }

  /** Reads the whole range synchronously, so that no cursor or read transaction stays open. */
  range(range: RowRange): Row[] {
    const { limit, reverse = false, keysOnly = false } = range;
    const start = range.start.slice(0, MAX_BOUND_BYTES) || BEFORE_ALL;
    const end = range.end?.slice(0, MAX_BOUND_BYTES) ?? AFTER_ALL;
    const rows: Row[] = [];
    if (limit <= 0 || end <= start) return rows;
    const from = reverse ? end : start;
    let first: ByteString | undefined;
    let last: ByteString | undefined;
    let isComplete = false;
    for (const { key, value: stored } of this.#rowsFrom(from, reverse)) {
      const ofKey = this.#verifyKey(key, stored);
      if (key === last || precedes(key, last ?? from, reverse)) throw this.#orderError();
      first ??= key;
      last = key;
      if (key >= start && key < end)
        rows.push({ key, value: keysOnly ? EMPTY_VALUE : this.#verifiedValue(ofKey, stored) });
      isComplete = rows.length >= limit || (reverse ? key <= start : key >= end);
      if (isComplete) break;
    }
    const before = first === from ? undefined : this.#nearestKey(from, !reverse);
    if (before !== undefined && !precedes(before, from, reverse)) throw this.#orderError();
    // lmdb also ends an iteration at some rows that it can't read.
    if (!isComplete && this.#nearestKey(reverse ? BEFORE_ALL : AFTER_ALL, !reverse) !== (last ?? before))
      throw this.#orderError();
    return rows;
  }

  /** The first key from `start` on, in one direction. */
  #nearestKey(start: ByteString, reverse: boolean): ByteString | undefined {
    for (const { key, value } of this.#rowsFrom(start, reverse)) {
      this.#verifyKey(key, value);
      return key;
    }
    return undefined;
  }

  /** Returns the key's checksum. */
  #verifyKey(key: ByteString, stored: Uint8Array): number {
    const { length } = stored;
    const ofKey = this.checksumOf(key);
    if (length < CHECKSUM_BYTES || storedKeyChecksum(stored, length) !== ofKey)
      throw new Error(`a key in table ${this.#name} does not match its checksum`);
    return ofKey;
  }

  #verifiedValue(ofKey: number, stored: Uint8Array): Buffer {
    const { length } = stored;
    const value = copyValue(stored, length - CHECKSUM_BYTES);
    if (storedRowChecksum(stored, length) !== rowChecksum(ofKey, value, 0, value.length))
      throw new Error(`a value in table ${this.#name} does not match its checksum`);
    return value;
  }

  #orderError(): Error {
    return new Error(`the rows of table ${this.#name} are out of order`);
  }
}

function precedes(key: ByteString, other: ByteString, reverse: boolean): boolean {
  return reverse ? key > other : key < other;
}
