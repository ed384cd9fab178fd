import { bytesOf, byteText } from './text/byte-text.ts';

/**
 * Keys are represented internally as latin1 strings with one character per byte, so that JavaScript's string order is
 * byte order and a comparison costs half as much as with Buffers. They are converted to bytes only at the boundaries
 * (gRPC, disk).
 */
export type ByteString = string;

/** Converts a buffer to a {@link ByteString}. */
export function toByteString(bytes: Buffer): ByteString {
  return bytes.toString('latin1');
}

/** Converts a {@link ByteString} to a buffer. */
export function toBytes(text: ByteString): Buffer {
  const bytes = Buffer.allocUnsafe(text.length);
  writeByteString(bytes, 0, text);
  return bytes;
}

/**
 * Returns the bytes in memory of their own, for a caller that keeps them for long. A part of a buffer keeps all of that
 * buffer in memory. That includes a small copy by `Buffer.from`, which is a part of Node's pool of up to 64 KiB.
 */
export function ownedBytes(bytes: Buffer): Buffer {
  if (bytes.length === bytes.buffer.byteLength) return bytes;
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Up to this length, a loop is faster than a call into Node's native code. */
const SHORT_BYTES = 64;

/** Writes a {@link ByteString}, which must fit, at `at`; returns the offset after it. */
export function writeByteString(target: Buffer, at: number, text: ByteString): number {
  const { length } = text;
  if (length > SHORT_BYTES) return at + target.write(text, at, 'latin1');
  for (let index = 0; index < length; index++) target[at + index] = text.charCodeAt(index);
  return at + length;
}

/** Converts text, such as a key in a template, to a {@link ByteString}. */
export function utf8ToByteString(text: string): ByteString {
  return bytesOf(text).toString('latin1');
}

/** Converts a {@link ByteString} to text; invalid UTF-8 is represented as described in byte-text.ts. */
export function byteStringToUtf8(text: ByteString): string {
  return byteText(Buffer.from(text, 'latin1'));
}

/** The range_end that selects every key from `key` on. */
export const FROM_KEY_END: ByteString = '\0';

/** One key (`end` is ''), or [key, end). An `end` of {@link FROM_KEY_END} selects every key from `key` on. */
export interface KeyRange {
  readonly key: ByteString;
  readonly end: ByteString;
}

/** Greater than every key, because no byte is a character above \xff. */
export const INFINITY: ByteString = '\uffff';

/** A half-open range of keys. */
export interface Interval {
  readonly start: ByteString;
  readonly end: ByteString;
}

/** Converts etcd's range: no end selects one key, and "\0" everything from the key on. */
export function intervalOf(key: Buffer, rangeEnd: Buffer): Interval {
  const [start, end] = [toByteString(key), toByteString(rangeEnd)];
  if (end === '') return { start, end: `${start}\0` };
  return { start, end: end === FROM_KEY_END ? INFINITY : end };
}

export const ALL_KEYS: KeyRange = { key: '\0', end: FROM_KEY_END };

/**
 * The end of the range of all keys with this prefix: the prefix up to its last byte below 0xff, with that byte
 * incremented. A prefix without such a byte (empty, or all 0xff) has no successor, and the result is {@link
 * FROM_KEY_END}.
 */
export function prefixEnd(prefix: ByteString): ByteString {
  for (let at = prefix.length - 1; at >= 0; at--) {
    const byte = prefix.charCodeAt(at);
    if (byte < 0xff) return prefix.slice(0, at) + String.fromCharCode(byte + 1);
  }
  return FROM_KEY_END;
}

/** The same memory, with the methods of a Buffer. Other threads and SQLite deliver plain arrays of bytes. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
