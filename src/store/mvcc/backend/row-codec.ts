/*
 * A stored value is followed by two checksums of 4 bytes each, little-endian: one of the table's name and the key, and
 * one that continues it over the value. With the first, a key can be verified without the cost of its value.
 */
import { crc32 } from 'node:zlib';
import { type ByteString, crc32c, crc32cOfString } from '../../../lib/index.js';
import type { TableName } from './backend.js';

export const CHECKSUM_BYTES = 8;

/** From this length on, zlib's CRC-32 is used: it is several times as fast as JavaScript, but a call costs 150 ns. */
const NATIVE_BYTES = 192;

/** Longer than any key that LMDB stores. Of a longer one, which a client may ask for, only this much counts. */
const MAX_KEY_BYTES = 2_048;

/** The initial value of a table's checksums, so that a row that appears in another table is invalid. */
export function tableSeed(table: TableName): number {
  return crc32c(0, Buffer.from(table));
}

export function keyChecksum(seed: number, key: ByteString): number {
  return crc32cOfString(seed, key.slice(0, MAX_KEY_BYTES));
}

/** The checksum of a row whose value is `bytes[start, end)`. */
export function rowChecksum(ofKey: number, bytes: Uint8Array, start: number, end: number): number {
  if (end - start < NATIVE_BYTES) return crc32c(ofKey, bytes, start, end);
  return crc32(end - start === bytes.length ? bytes : bytes.subarray(start, end), ofKey);
}

/** The checksum of the key in a stored value that ends at `end`. */
export function storedKeyChecksum(bytes: Uint8Array, end: number): number {
  return uint32At(bytes, end - CHECKSUM_BYTES);
}

/** The checksum of the row in a stored value that ends at `end`. */
export function storedRowChecksum(bytes: Uint8Array, end: number): number {
  return uint32At(bytes, end - 4);
}

/** Writes a value with its checksums at `at`, and returns the offset after them. */
export function writeStoredValue(target: Buffer, at: number, ofKey: number, value: Buffer): number {
  const { length } = value;
  target.set(value, at);
  target.writeUInt32LE(ofKey, at + length);
  return target.writeUInt32LE(rowChecksum(ofKey, value, 0, length), at + length + 4);
}

function uint32At(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
  return (low | ((bytes[at + 2] as number) << 16) | ((bytes[at + 3] as number) << 24)) >>> 0;
}
