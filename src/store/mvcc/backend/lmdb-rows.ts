import type { Database } from 'lmdb';
import { type ByteString, writeByteString } from '../../../lib/index.js';
import { EMPTY_VALUE } from '../record.js';
import type { Row, RowRange } from './backend.js';

export type Table = Database<Buffer, ByteString> & typeof CODING;

/**
 * Longer than any stored key, so that a bound selects the same rows if it is cut to this length. Clients may ask for
 * keys of any length, and lmdb throws above 1,978 bytes, which during apply would halt every member.
 */
const MAX_BOUND = 1_970;
/** Bounds of a whole table. Those that lmdb would choose are buffers, which {@link CODING} can't write. */
const BEFORE_ALL = '\0';
const AFTER_ALL = '\xff'.repeat(MAX_BOUND);

/**
 * How keys and values pass between us and lmdb, using its undeclared hooks. Its own functions need a buffer for each
 * key and allocate two off-heap buffers per row; garbage collection then takes half of the time of a range read.
 */
export const CODING = {
  writeKey: (key: ByteString, target: Buffer, start: number): number => {
    // lmdb then tries again with a new buffer.
    if (start + key.length > target.length) throw new RangeError('no room for the key');
    return writeByteString(target, start, key);
  },
  readKey: (bytes: Buffer, start: number, end: number): ByteString => bytes.toString('latin1', start, end),
  decoder: { decode: copied },
  decoderCopies: true,
};

/** `bytes` is lmdb's own buffer, valid until the next read and longer than its reported length. */
function copied(bytes: Uint8Array, length: number): Buffer {
  const copy = Buffer.allocUnsafe(length);
  copy.set(new Uint8Array(bytes.buffer, bytes.byteOffset, length));
  return copy;
}

export function readRow(table: Table, key: ByteString): Buffer | undefined {
  if (key === '' || key.length >= MAX_BOUND) return undefined;
  // Copying into Node's pool costs less than half as much as the separate buffer that `getBinary` allocates.
  const found = table.getBinaryFast(key);
  return found && copied(found, found.length);
}

/** Reads to the end in the same turn, so that no cursor or read transaction stays open. */
export function readRows(table: Table, range: RowRange): Row[] {
  const rows: Row[] = [];
  if (range.keysOnly) for (const key of table.getKeys(bounds(range))) rows.push({ key, value: EMPTY_VALUE });
  else for (const { key, value } of table.getRange(bounds(range))) rows.push({ key, value });
  return rows;
}

/** Without spreads, which take longer than reading a few rows. */
function bounds(range: RowRange): object {
  const { limit, reverse = false } = range;
  const start = range.start.slice(0, MAX_BOUND) || BEFORE_ALL;
  const end = range.end?.slice(0, MAX_BOUND);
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
