// Two ways to learn that a process has a file open for writing. Both see all processes of this host, also in containers.

import { constants as files, readSync, statfsSync } from 'node:fs';
import { constants, endianness } from 'node:os';
import { systemCode } from '../errors.ts';
import { checked, errnoName, libc } from './libc.ts';

const F_SETSIG = 10;
const F_SETLEASE = 1024;
const F_RDLCK = 0;
const F_UNLCK = 2;
/** The types of NFS, CIFS and SMB2. These refuse a lease whenever their server hasn't delegated the file to this host. */
const DELEGATING_FILE_SYSTEMS = [0x6969, 0xff534d42, 0xfe534d42];

/**
 * Asks for a read lease, which Linux refuses while the file has a writer, and releases it at once: see fcntl(2). `file`
 * must be open only for reading. Returns undefined if leases aren't available: to an account that neither owns the file
 * nor has CAP_LEASE, on some file systems, and on other systems than Linux.
 */
export function isOpenForWriting(file: number): boolean | undefined {
  if (process.platform !== 'linux') return undefined;
  try {
    // If a writer arrives during the lease, its holder gets a signal. SIGIO would end the process; SIGURG is ignored.
    if (libc.fcntl(file, F_SETSIG, 'int', constants.signals.SIGURG) < 0) return undefined;
    if (libc.fcntl(file, F_SETLEASE, 'int', F_RDLCK) === 0) {
      // Closing the file wouldn't end the lease while a child that is just starting has a copy of the descriptor.
      libc.fcntl(file, F_SETLEASE, 'int', F_UNLCK);
      return false;
    }
    if (errnoName() !== 'EAGAIN') return undefined;
    return DELEGATING_FILE_SYSTEMS.includes(statfsSync(`/proc/self/fd/${file}`).type >>> 0)
      ? undefined
      : true;
  } catch {
    // The addon can't be loaded, or /proc isn't mounted.
    return undefined;
  }
}

const IN_MODIFY = 0x2;
const IN_CLOSE_WRITE = 0x8;
const IN_Q_OVERFLOW = 0x4000;
const O_CLOEXEC = 0o2000000;
/** The size of an `inotify_event` without a name. Only the events of directories have names. */
const EVENT_BYTES = 16;
/** All events that fit into the kernel's queue by default. */
const MAX_EVENTS = 16_384;

/**
 * Follows the writes to regular files and their ends with inotify(7), which needs only permission to read. Events are
 * read when a question is asked, so they never wake the thread.
 */
export class WriteEvents {
  #inotify: number | undefined;
  #buffer: Buffer | undefined;
  /** The watches whose last event was a write. The kernel removes the watch of a deleted file, with an event. */
  readonly #written = new Set<number>();

  /** Whether a file was written, and not closed since. Only events after the first call for that file are known. */
  isUnclosed(file: number): boolean {
    if (process.platform !== 'linux' || endianness() !== 'LE') return false;
    try {
      this.#inotify ??= checked(libc.inotify_init1(files.O_NONBLOCK | O_CLOEXEC), "can't watch files");
      const watch = libc.inotify_add_watch(
        this.#inotify,
        `/proc/self/fd/${file}`,
        IN_MODIFY | IN_CLOSE_WRITE,
      );
      this.#readEvents(this.#inotify);
      return this.#written.has(watch);
    } catch {
      // The addon can't be loaded, or the account has reached its limit of inotify instances.
      return false;
    }
  }

  close(): void {
    if (this.#inotify !== undefined) libc.close(this.#inotify);
    this.#inotify = undefined;
    this.#written.clear();
  }

  #readEvents(inotify: number): void {
    this.#buffer ??= Buffer.allocUnsafe((MAX_EVENTS + 1) * EVENT_BYTES);
    let bytes = 0;
    try {
      bytes = readSync(inotify, this.#buffer);
    } catch (error) {
      if (systemCode(error) !== 'EAGAIN') throw error;
    }
    for (let at = 0; at < bytes; at += EVENT_BYTES) {
      const [watch, mask] = [this.#buffer.readInt32LE(at), this.#buffer.readUInt32LE(at + 4)];
      if (mask === IN_MODIFY) this.#written.add(watch);
      else if (mask === IN_Q_OVERFLOW) this.#written.clear();
      else this.#written.delete(watch);
    }
  }
}
