import castagnoli from 'crc-32/crc32c.js';

/** CRC32C of `bytes[start, end)` as an unsigned number, continuing from `crc` (initially 0). */
export function crc32c(crc: number, bytes: Uint8Array, start = 0, end = bytes.length): number {
  return castagnoli.buf(end - start === bytes.length ? bytes : bytes.subarray(start, end), crc) >>> 0;
}
