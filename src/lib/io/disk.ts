import { deferAsync } from '../defer.ts';

/**
 * The file system operations that the WAL, the member and the renderer's state need. Paths are absolute, or relative as
 * the implementation defines. Errors are Node system errors (`code` is `ENOENT`, `ENOSPC`, …).
 *
 * Durability is exactly what POSIX guarantees: data survives a power loss after `sync` of its file, and a directory
 * entry (created, renamed or removed) after `syncDirectory` of its directory.
 */
export interface Disk {
  /** Names in a directory, sorted. */
  list(directory: string): Promise<string[]>;
  exists(path: string): Promise<boolean>;
  /** Creates a directory and its missing parents; an existing one is not an error. All are private, unless `parentMode` is given. */
  makeDirectory(path: string, parentMode?: number): Promise<void>;
  open(path: string, mode: OpenMode): Promise<DiskFile>;
  /**
   * Reads a whole file, which may have gigabytes, with little impact on other I/O and without allocating for each
   * chunk. A chunk is valid until the next one is requested.
   */
  stream(path: string): AsyncGenerator<Buffer, void, undefined>;
  rename(from: string, to: string): Promise<void>;
  /** Removes a file, or a directory with its contents; a missing one is not an error. */
  remove(path: string): Promise<void>;
  syncDirectory(directory: string): Promise<void>;
}

/**
 * `create` fails if the file exists. With `durable`, each write is durable when it resolves (O_DSYNC); data written
 * earlier through another handle must be synced separately.
 */
export type OpenMode = 'read' | 'write' | 'create' | 'durable';

export interface DiskFile {
  /** Size in bytes. */
  size(): Promise<number>;
  /**
   * Reads up to `length` bytes from `position`; returns fewer only at the end of the file. The result may be a part of
   * `reusable`, which must have at least this length.
   */
  read(position: number, length: number, reusable?: Buffer): Promise<Buffer>;
  /** Writes all of `data` at `position`. The buffer must not be modified until the promise settles. */
  write(position: number, data: Buffer): Promise<void>;
  /** Like `write`, but on this thread: it blocks the event loop until the data is written. Only for `durable` files. */
  writeBlocking?(position: number, data: Buffer): void;
  /** Takes disk space for a part of the file without writing it. Returns false if the file system can't do that. */
  allocate?(position: number, length: number): Promise<boolean>;
  /** Truncates the file, or extends it with zeros. */
  truncate(length: number): Promise<void>;
  /** fdatasync: syncs the data, and the file's size if it changed. */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** Syncing a file of gigabytes at once would block the WAL's syncs on the same disk for the whole time. */
const SYNC_BYTES = 4 * 1024 * 1024;

/** Writes a new file and syncs it. Its directory entry is durable only after `syncDirectory`. */
export async function writeFile(
  disk: Pick<Disk, 'open'>,
  path: string,
  chunks: AsyncIterable<Buffer> | Iterable<Buffer>,
): Promise<void> {
  const file = await disk.open(path, 'create');
  await using _ = deferAsync(() => file.close());
  let position = 0;
  let synced = 0;
  for await (const chunk of chunks) {
    await file.write(position, chunk);
    position += chunk.length;
    if (position - synced < SYNC_BYTES) continue;
    await file.sync();
    synced = position;
  }
  await file.sync();
}

/** The size of a file in bytes. */
export async function fileSize(disk: Disk, path: string): Promise<number> {
  const file = await disk.open(path, 'read');
  await using _ = deferAsync(() => file.close());
  return await file.size();
}

/** Reads a whole file. */
export async function readFile(disk: Pick<ReadOnlyDisk, 'open'>, path: string): Promise<Buffer> {
  const file = await disk.open(path, 'read');
  await using _ = deferAsync(() => file.close());
  return await file.read(0, await file.size());
}

/** The part of {@link Disk} that only reads. */
export interface ReadOnlyDisk extends Pick<Disk, 'list'> {
  open(path: string, mode: 'read'): Promise<ReadOnlyFile>;
}

export type ReadOnlyFile = Pick<DiskFile, 'size' | 'read' | 'close'>;
