import type { ByteString } from '../../../lib/index.js';
import { EMPTY_VALUE } from '../record.js';
import type { Row, RowRange } from './backend.js';
import { getValue, type Table } from './lmdb-internals.js';

/**
 * Longer than any stored key, so that a bound selects the same rows if it is cut to this length. Clients may ask for
 * keys of any length, and lmdb throws above 1,978 bytes, which during apply would halt every member.
 */
const MAX_BOUND_BYTES = 1_970;
/** Explicit bounds for a whole table: lmdb's defaults are buffers, and a {@link Table} accepts only byte strings. */
const BEFORE_ALL = '\0';
const AFTER_ALL = '\xff'.repeat(MAX_BOUND_BYTES);

export function readRow(table: Table, key: ByteString): Buffer | undefined {
  if (key === '' || key.length >= MAX_BOUND_BYTES) return undefined;
  return getValue(table, key);
}

/** Reads the whole range synchronously, so that no cursor or read transaction stays open. */
export function readRows(table: Table, range: RowRange): Row[] {
  const rows: Row[] = [];
  if (range.keysOnly)
    for (const key of table.getKeys(rangeOptions(range))) rows.push({ key, value: EMPTY_VALUE });
  else for (const { key, value } of table.getRange(rangeOptions(range))) rows.push({ key, value });
  return rows;
}

/** Converts a range to lmdb's options. Avoids object spreads, which take longer than reading a few rows. */
function rangeOptions(range: RowRange): object {
  const { limit, reverse = false } = range;
  const start = range.start.slice(0, MAX_BOUND_BYTES) || BEFORE_ALL;
  const end = range.end?.slice(0, MAX_BOUND_BYTES);
  if (!reverse) return { start, end, limit };
  return {
    limit,
    reverse,
    start: end ?? AFTER_ALL,
    exclusiveStart: true,
    end: start,
    inclusiveEnd: true,
  };
}
