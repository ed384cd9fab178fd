import { assert } from '../../lib/index.ts';
import type { DiskFile } from '../../lib/io/index.ts';
import type { Record } from '../../proto/generated/wal.ts';
import { isZero, LENGTH_BYTES, looksTorn, padBytes, readLength, SECTOR_BYTES } from './frame.ts';
import { readRecord } from './record.ts';

/** Bytes processed at once: a few milliseconds of work, after which the scan yields to the event loop. */
const WINDOW_BYTES = 512 * 1024;

/**
 * Checks a record, whose frame is at bytes [offset, end) of the file. Its data is valid only during the call. Returns
 * an error description if the record is invalid.
 */
export type RecordVisitor = (record: Record, offset: number, end: number) => string | undefined;

/** The part of a file to scan, from the start of a frame up to `size`. */
export interface ScanRange {
  readonly from: number;
  readonly size: number;
  /** Bytes processed at once, if the records need more work than a CRC check. */
  readonly windowBytes?: number;
}

/** Where the valid frames of a file end, and why. */
export interface ScanEnd {
  /** Byte offset of the first position without a valid frame. */
  readonly offset: number;
  /** The error at that position; undefined if nothing was written there or the file ends. */
  readonly problem: string | undefined;
  /** Whether the damage looks like a write interrupted by a power loss. */
  readonly torn: boolean;
}

/** Reads a segment's frames in order, in chunks, and passes each record to `visit` until one is invalid. */
export async function scanFrames(file: DiskFile, range: ScanRange, visit: RecordVisitor): Promise<ScanEnd> {
  const { from, size, windowBytes = WINDOW_BYTES } = range;
  let base = from;
  let buffer: Buffer = Buffer.alloc(0);
  let at = 0;

  /** Ensures that `bytes` bytes from `at` on are in the buffer. */
  const load = async (bytes: number): Promise<void> => {
    if (buffer.length - at >= bytes) return;
    base += at;
    at = 0;
    buffer = await file.read(base, Math.min(Math.max(bytes, windowBytes), size - base));
    assert(buffer.length >= bytes, 'a segment became shorter while it was read');
  };

  for (;;) {
    const remaining = size - base - at;
    if (remaining < LENGTH_BYTES) {
      await load(remaining);
      const clean = isZero(buffer, at, at + remaining);
      return { offset: base + at, problem: clean ? undefined : 'a truncated length field', torn: false };
    }
    if (buffer.length - at < LENGTH_BYTES) await load(LENGTH_BYTES);
    const offset = base + at;
    const recordBytes = readLength(buffer, at);
    if (recordBytes === 0) {
      const sector = Math.min(SECTOR_BYTES - (offset % SECTOR_BYTES), remaining);
      await load(sector);
      return { offset, problem: undefined, torn: isZero(buffer, at, at + sector) };
    }
    if (recordBytes === undefined) return { offset, problem: 'an invalid length field', torn: false };
    const total = LENGTH_BYTES + recordBytes + padBytes(recordBytes);
    if (total > remaining)
      return {
        offset,
        problem: `a frame of ${total} bytes, but only ${remaining} bytes are left in the file`,
        torn: false,
      };
    if (buffer.length - at < total) await load(total);
    const end = at + LENGTH_BYTES + recordBytes;
    const record = isZero(buffer, end, at + total) ? readRecord(buffer, at + LENGTH_BYTES, end) : undefined;
    const problem = record === undefined ? 'not a record' : visit(record, offset, offset + total);
    if (problem !== undefined) {
      return { offset, problem, torn: looksTorn(buffer.subarray(at, at + total), offset) };
    }
    at += total;
  }
}

/** The offset after the last nonzero byte at or after `from`; `from` if there is none. */
export async function endOfData(file: DiskFile, from: number, size: number): Promise<number> {
  let end = from;
  // A buffer for each read would leave the size of a segment as garbage, whose memory the process then keeps.
  const window = Buffer.allocUnsafe(WINDOW_BYTES);
  for (let base = from; base < size; base += WINDOW_BYTES) {
    const buffer = await file.read(base, Math.min(WINDOW_BYTES, size - base), window);
    if (isZero(buffer)) continue;
    let last = buffer.length;
    while (buffer[last - 1] === 0) last--;
    end = base + last;
  }
  return end;
}
