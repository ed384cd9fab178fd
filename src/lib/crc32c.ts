import { loadPackage } from './package.ts';

/** Loaded at its first use, because it then computes its tables, which most commands don't need. */
let castagnoli: typeof import('crc-32') | undefined;

/** CRC32C of `bytes[start, end)` as an unsigned number, continuing from `crc` (initially 0). */
export function crc32c(crc: number, bytes: Uint8Array, start = 0, end = bytes.length): number {
  castagnoli ??= loadPackage('crc-32/crc32c.js');
  return castagnoli.buf(end - start === bytes.length ? bytes : bytes.subarray(start, end), crc) >>> 0;
}
