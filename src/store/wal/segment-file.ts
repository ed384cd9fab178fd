import type { Disk, DiskFile } from '../../lib/io/index.ts';
import type { Encoder } from './encoder.ts';
import { type Segment, temporaryName } from './segment.ts';

/** Bytes per write, small enough that other writes can run in between. */
const CHUNK_BYTES = 256 * 1024;
/** Number of bytes after which the file is synced, so that a sync of the log never has to wait for many zeros. */
const SYNC_EVERY_BYTES = 4 * 1024 * 1024;

const ZEROS = Buffer.alloc(CHUNK_BYTES);

/** Fills `[from, to)` with zeros in chunks, syncing regularly; the last chunks are not synced. */
export async function fillZeros(file: DiskFile, from: number, to: number): Promise<void> {
  let unsynced = 0;
  for (let at = from; at < to; at += CHUNK_BYTES) {
    const bytes = Math.min(CHUNK_BYTES, to - at);
    await file.write(at, ZEROS.subarray(0, bytes));
    unsynced += bytes;
    if (unsynced >= SYNC_EVERY_BYTES) {
      await file.sync();
      unsynced = 0;
    }
  }
}

/** A file that will become a segment: filled with zeros, synced, and still under its temporary name. */
export interface PreallocatedFile {
  readonly file: DiskFile;
  readonly path: string;
  readonly bytes: number;
}

/** Durably creates the file for a future segment. On failure, removes it and rejects with the disk's error. */
export async function preallocateFile(
  disk: Disk,
  directory: string,
  sequence: number,
  bytes: number,
): Promise<PreallocatedFile> {
  const path = `${directory}/${temporaryName(sequence)}`;
  await disk.remove(path);
  const file = await disk.open(path, 'create');
  try {
    await fillZeros(file, 0, bytes);
    await file.sync();
    await disk.syncDirectory(directory);
    return { file, path, bytes };
  } catch (error) {
    await file.close();
    // Free the space of an incomplete segment, which can't be used.
    await disk.remove(path);
    throw error;
  }
}

/** The segment that is being written. */
export interface Tail {
  /** Opened as `durable`, so that a write and its sync are a single operation and no unsynced data remains. */
  readonly file: DiskFile;
  readonly path: string;
  /** Size of the file in bytes; everything after `used` is zero. */
  readonly bytes: number;
  used: number;
}

/**
 * Converts a prepared file to a segment: writes the encoder's batch as its header, then renames it, making each step
 * durable before the next. So a file with a segment's name always has a complete header, and all records before it are
 * durable.
 */
export async function activateSegment(
  disk: Disk,
  directory: string,
  prepared: PreallocatedFile,
  segment: Segment,
  encoder: Encoder,
): Promise<Tail> {
  const path = `${directory}/${segment.name}`;
  const used = encoder.length;
  try {
    await prepared.file.write(0, encoder.batch);
    await prepared.file.sync();
  } finally {
    await prepared.file.close();
  }
  await disk.rename(prepared.path, path);
  await disk.syncDirectory(directory);
  const file = await disk.open(path, 'durable');
  encoder.reset();
  return { file, path, bytes: prepared.bytes, used };
}
