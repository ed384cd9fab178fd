/*
 * A row is stored as a header, a key and a value. The header has four numbers, little-endian:
 *
 *   the length of the key (2 bytes)     the checksum of the table's name and the key (4)
 *   the length of the value (4)         that checksum, continued over the value (4)
 *
 * Both checksums are CRC-32; SQLite has none of its own. With the first, a key can be verified without its value. With the
 * lengths, many rows can be joined into one buffer and split again, which is how they travel to the writing thread and
 * back from a query.
 */
import { crc32 } from 'node:zlib';
import portable from 'crc-32';
import { asBuffer, type ByteString } from '../../../../lib/index.ts';
import { EMPTY_VALUE } from '../../record.ts';
import { TABLES, type TableName, type Write } from '../backend.ts';

const KEY_LENGTH_AT = 0;
const KEY_CHECKSUM_AT = 2;
const VALUE_LENGTH_AT = 6;
const ROW_CHECKSUM_AT = 10;
export const HEADER_BYTES = 14;

/** zlib computes the same checksum several times as fast as JavaScript, but a call costs 150 ns, which pays from this length on. */
const NATIVE_BYTES = 192;

/** Each table's checksums begin with its name, so that a row that appears in another table is invalid. */
const SEEDS = new Map(TABLES.map((table) => [table, portable.bstr(table)]));

export function keyChecksum(table: TableName, key: ByteString): number {
  return portable.bstr(key, SEEDS.get(table)) >>> 0;
}

export function rowChecksum(ofKey: number, value: Uint8Array): number {
  return value.length < NATIVE_BYTES ? portable.buf(value, ofKey) >>> 0 : crc32(value, ofKey);
}

export interface Header {
  readonly keyLength: number;
  readonly keyChecksum: number;
  readonly valueLength: number;
  readonly rowChecksum: number;
}

export function readHeader(bytes: Buffer, at: number): Header {
  return {
    keyLength: bytes.readUInt16LE(at + KEY_LENGTH_AT),
    keyChecksum: bytes.readUInt32LE(at + KEY_CHECKSUM_AT),
    valueLength: bytes.readUInt32LE(at + VALUE_LENGTH_AT),
    rowChecksum: bytes.readUInt32LE(at + ROW_CHECKSUM_AT),
  };
}

/** In a slice of a batch, each row follows two bytes: the index of its table in `TABLES`, and 1 if it is a removal. */
const PREFIX_BYTES = 2;
/** Encoding a slice of this size takes the member's thread about a millisecond. */
const SLICE_ROWS = 1_024;
const SLICE_BYTES = 1024 * 1024;

/** A part of a batch. Its bytes have an `ArrayBuffer` of their own, which can be moved to another thread. */
export interface Slice {
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

/** Encodes a batch lazily, in at least one slice. */
export function* encodeBatch(writes: Iterable<Write>): Generator<Slice, void, void> {
  let pending: Write[] = [];
  let length = 0;
  for (const write of writes) {
    if (pending.length >= SLICE_ROWS || length >= SLICE_BYTES) {
      yield { bytes: encodeSlice(pending, length), isLast: false };
      pending = [];
      length = 0;
    }
    pending.push(write);
    length += PREFIX_BYTES + HEADER_BYTES + write.key.length + (write.value?.length ?? 0);
  }
  yield { bytes: encodeSlice(pending, length), isLast: true };
}

function encodeSlice(writes: readonly Write[], length: number): Buffer {
  const bytes = Buffer.allocUnsafeSlow(length);
  let at = 0;
  for (const write of writes) {
    const { table, key, value = EMPTY_VALUE } = write;
    const ofKey = keyChecksum(table, key);
    bytes[at++] = TABLES.indexOf(table);
    bytes[at++] = write.value === undefined ? 1 : 0;
    bytes.writeUInt16LE(key.length, at + KEY_LENGTH_AT);
    bytes.writeUInt32LE(ofKey, at + KEY_CHECKSUM_AT);
    bytes.writeUInt32LE(value.length, at + VALUE_LENGTH_AT);
    bytes.writeUInt32LE(rowChecksum(ofKey, value), at + ROW_CHECKSUM_AT);
    at += HEADER_BYTES;
    at += bytes.write(key, at, 'latin1');
    bytes.set(value, at);
    at += value.length;
  }
  return bytes;
}

/** A write as the columns of its row. Without a value, the row is removed. */
export interface EncodedWrite {
  readonly table: TableName;
  readonly header: Uint8Array;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** The writes in the bytes of a {@link Slice}. */
export function* decodeSlice(bytes: Uint8Array): Generator<EncodedWrite, void, void> {
  const buffer = asBuffer(bytes);
  let at = 0;
  const take = (length: number) => {
    at += length;
    return new Uint8Array(bytes.buffer, bytes.byteOffset + at - length, length);
  };
  while (at < bytes.length) {
    const table = TABLES[buffer.readUInt8(at++)] as TableName;
    const isRemoval = buffer.readUInt8(at++) === 1;
    const { keyLength, valueLength } = readHeader(buffer, at);
    yield {
      table,
      header: take(HEADER_BYTES),
      key: take(keyLength),
      value: isRemoval ? undefined : take(valueLength),
    };
  }
}
