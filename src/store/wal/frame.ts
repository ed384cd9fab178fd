/**
 * A frame consists of an 8-byte little-endian length field, a record of that length, and zeros up to a multiple of 8
 * bytes.
 */
export const LENGTH_BYTES = 8;

/** Number of bytes that a disk writes atomically. Frames are aligned to 8 bytes, so a length field is never torn. */
export const SECTOR_BYTES = 512;

/** Number of zero bytes after a record, 0 to 7. */
export function padBytes(recordBytes: number): number {
  return -recordBytes & 7;
}

/** Size of a record's frame in bytes. */
export function frameBytes(recordBytes: number): number {
  return LENGTH_BYTES + recordBytes + padBytes(recordBytes);
}

/**
 * Writes the length field at `at`: the length of the record, and in the top byte 0x80 | padding if there is padding.
 */
export function writeLength(buffer: Buffer, at: number, recordBytes: number): void {
  const pad = padBytes(recordBytes);
  buffer.writeUInt32LE(recordBytes >>> 0, at);
  buffer.writeUInt32LE(pad === 0 ? 0 : ((0x80 | pad) << 24) >>> 0, at + 4);
}

/**
 * The record length in the length field at `at`; 0 if nothing was written there; undefined for an invalid field. (A
 * record is always shorter than 4 GiB.)
 */
export function readLength(buffer: Buffer, at: number): number | undefined {
  const recordBytes = buffer.readUInt32LE(at);
  const high = buffer.readUInt32LE(at + 4);
  const pad = padBytes(recordBytes);
  const expected = pad === 0 ? 0 : ((0x80 | pad) << 24) >>> 0;
  return high === expected ? recordBytes : undefined;
}

const ZEROS = Buffer.alloc(64 * 1024);

/** Whether `buffer[start, end)` contains only zeros. */
export function isZero(buffer: Buffer, start = 0, end = buffer.length): boolean {
  for (let at = start; at < end; at += ZEROS.length) {
    const stop = Math.min(end, at + ZEROS.length);
    if (buffer.compare(ZEROS, 0, stop - at, at, stop) !== 0) return false;
  }
  return true;
}

/**
 * Whether a bad frame looks torn by a power loss, that is, whether the part of some 512-byte sector that lies in the
 * frame is still all zeros. `bytes` is the frame, `offset` its position in the file. Any other damage happened after
 * the write, and truncating the log there could lose acknowledged entries.
 */
export function looksTorn(bytes: Buffer, offset: number): boolean {
  for (let start = 0; start < bytes.length;) {
    const end = Math.min(bytes.length, start + SECTOR_BYTES - ((offset + start) % SECTOR_BYTES));
    if (isZero(bytes, start, end)) return true;
    start = end;
  }
  return false;
}
