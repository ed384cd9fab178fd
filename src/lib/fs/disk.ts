import { constants, writeSync } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, rename, rm, stat, unlink } from 'node:fs/promises';
import { constants as system } from 'node:os';
import { dirname } from 'node:path';
import { getSystemErrorName } from 'node:util';
import { assert } from '../assert.ts';
import { attempt } from '../attempt.ts';
import { systemCode, systemError } from '../errors.ts';
import type { Disk, DiskFile, OpenMode } from '../io/disk.ts';
import { libc } from '../linux/libc.ts';

class NodeFile implements DiskFile {
  readonly #handle: FileHandle;

  constructor(handle: FileHandle) {
    this.#handle = handle;
  }

  async size(): Promise<number> {
    const stats = await this.#handle.stat();
    // A pipe has no size, and a device has no end.
    if (!stats.isFile()) throw Object.assign(new Error('not a regular file'), { code: 'EISDIR' });
    return stats.size;
  }

  async read(position: number, length: number, buffer: Buffer = Buffer.allocUnsafe(length)): Promise<Buffer> {
    let filled = 0;
    while (filled < length) {
      const { bytesRead } = await this.#handle.read(buffer, filled, length - filled, position + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return buffer.subarray(0, filled);
  }

  async write(position: number, data: Buffer): Promise<void> {
    let written = 0;
    while (written < data.length) {
      const { bytesWritten } = await this.#handle.write(
        data,
        written,
        data.length - written,
        position + written,
      );
      // This doesn't happen for regular files, but continuing would loop forever.
      assert(bytesWritten > 0, 'a write that wrote no bytes');
      written += bytesWritten;
    }
  }

  writeBlocking(position: number, data: Buffer): void {
    for (let written = 0; written < data.length;) {
      written += writeSync(this.#handle.fd, data, written, data.length - written, position + written);
    }
  }

  async allocate(position: number, length: number): Promise<boolean> {
    const failure = await libc.posix_fallocate.async(this.#handle.fd, position, length);
    if (failure !== system.errno.ENOSPC && failure !== system.errno.EDQUOT) return failure === 0;
    throw Object.assign(systemError(getSystemErrorName(-failure), 'posix_fallocate'), { errno: -failure });
  }

  truncate(length: number): Promise<void> {
    return this.#handle.truncate(length);
  }

  sync(): Promise<void> {
    return this.#handle.datasync();
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}

/**
 * The real file system. Data files are created with mode 0600 and directories with 0700, because keys may be secret.
 */
export class NodeDisk implements Disk {
  readonly stream = streamFile;

  async list(directory: string): Promise<string[]> {
    return (await readdir(directory)).sort();
  }

  async exists(path: string): Promise<boolean> {
    try {
      await stat(path);
      return true;
    } catch (error) {
      const code = systemCode(error);
      if (code === 'ENOENT' || code === 'ENOTDIR') return false;
      throw error;
    }
  }

  async makeDirectory(path: string, parentMode?: number): Promise<void> {
    if (parentMode !== undefined) await mkdir(dirname(path), { recursive: true, mode: parentMode });
    await mkdir(path, { recursive: true, mode: 0o700 });
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    // Without O_NONBLOCK, opening a pipe would block until it has a writer.
    const flags = {
      read: constants.O_RDONLY | constants.O_NONBLOCK,
      write: 'r+',
      create: 'wx+',
      durable: constants.O_RDWR | constants.O_DSYNC,
    }[mode];
    return new NodeFile(await open(path, flags, 0o600));
  }

  rename(from: string, to: string): Promise<void> {
    return rename(from, to);
  }

  async remove(path: string): Promise<void> {
    try {
      await rm(path, { recursive: true, force: true });
    } catch (error) {
      if (systemCode(error) !== 'ENOTDIR') throw error;
      // A file that can't be deleted: `rm` then tries to remove a directory, and hides the reason.
      await unlink(path);
    }
  }

  async syncDirectory(directory: string): Promise<void> {
    await using handle = await open(directory, 'r');
    await handle.sync();
  }
}

/** Maximum number of bytes per read, which takes a fraction of a millisecond. */
const READ_BYTES = 256 * 1024;
/** Direct I/O requires positions, lengths and memory addresses to be multiples of at most this size. */
const PAGE_BYTES = 4096;
const WASM_PAGE_BYTES = 64 * 1024;

/** Declared here because only the DOM types include it. */
declare const WebAssembly: {
  readonly Memory: new (pages: { initial: number; maximum: number }) => { readonly buffer: ArrayBuffer };
};

/**
 * Reads a file from beginning to end, bypassing the page cache if possible (O_DIRECT). With the cache, the kernel reads
 * ahead of a sequential reader, by 8 MiB on some machines, and a concurrent sync of the WAL has to wait for that, 10 ms
 * and more. It would also fill the cache with data that isn't read again.
 */
async function* streamFile(path: string): AsyncGenerator<Buffer, void, undefined> {
  const aligned = alignedBuffer();
  await using file = (aligned && (await openDirect(path))) ?? (await open(path, 'r'));
  const buffer = aligned ?? Buffer.allocUnsafe(READ_BYTES);
  for (let at = 0; ;) {
    const { bytesRead } = await file.read(buffer, 0, READ_BYTES, at);
    if (bytesRead > 0) yield buffer.subarray(0, bytesRead);
    at += bytesRead;
    // A partial page occurs only at the end of the file, and direct I/O can't continue in the middle of a page.
    if (bytesRead === 0 || bytesRead % PAGE_BYTES !== 0) return;
  }
}

/** Returns undefined if the file system doesn't support direct I/O. */
async function openDirect(path: string): Promise<FileHandle | undefined> {
  try {
    return await open(path, constants.O_RDONLY | constants.O_DIRECT);
  } catch (error) {
    if (systemCode(error) === 'EINVAL') return undefined;
    throw error;
  }
}

/** Page-aligned memory: WebAssembly's always is, a Buffer may not be. */
function alignedBuffer(): Buffer | undefined {
  const pages = READ_BYTES / WASM_PAGE_BYTES;
  // This reserves gigabytes of address space, which a limit (ulimit -v) may prevent.
  return attempt(() => Buffer.from(new WebAssembly.Memory({ initial: pages, maximum: pages }).buffer));
}
