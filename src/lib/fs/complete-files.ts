import { closeSync, constants, fstatSync, openSync, type Stats, statSync } from 'node:fs';
import { systemCode } from '../errors.ts';
import { isOpenForWriting, WriteEvents } from '../linux/open-for-writing.ts';
import { isOnRemoteMount } from './mounts/isolate.ts';

/** How long a read waits for a file's writer. */
const WAIT_MS = 5_000;
/** Node.js reports no event when a file is closed. */
const POLL_MS = 100;
const CODE = 'ETXTBSY';

/** Opens a path for reading, and returns the descriptor. Throws if it can't. */
type Open = (path: string) => number;

/** Whether an error is the refusal of {@link CompleteFiles.read}. Such an error must not be cached: it ends without a change to the file. */
export function isUnfinishedFileError(error: unknown): boolean {
  return systemCode(error) === CODE;
}

/**
 * Keeps files that are still being written from being loaded, because half of a configuration is often valid. Every
 * template, helper, recipe, file of conf.d and file of keys is read through this class.
 */
export class CompleteFiles {
  readonly #waitMs: number;
  /** The files that a read has given up on. They are polled until their writers have finished. */
  readonly #refused = new Map<string, Open>();
  readonly #listeners = new Set<() => void>();
  readonly #events = new WriteEvents();
  #poll: NodeJS.Timeout | undefined;

  constructor(waitMs = WAIT_MS) {
    this.#waitMs = waitMs;
  }

  /**
   * Returns the outcome of a call of `read` during which the file had no writer and didn't change. Waits a few seconds
   * for that, and then rejects. While any file is refused, no read waits, so that the waits for many files don't add up.
   * For a path that other accounts can redirect, `open` must follow the rules of safe-path.ts.
   */
  async read<T>(path: string, read: () => Promise<T>, open: Open = openRegularFile): Promise<T> {
    for (let waitedMs = 0; ; waitedMs += POLL_MS) {
      const before = inspect(path, open, (stats, file) => ({
        version: versionOf(stats),
        hasWriter: this.#hasWriter(file, stats),
      }));
      if (before?.hasWriter !== true) {
        const outcome = read();
        await outcome.catch(() => undefined);
        if (inspect(path, open, versionOf) === before?.version) return await outcome;
      }
      if (waitedMs >= this.#waitMs || this.#refused.size > 0) throw this.#refuse(path, open);
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  /** Whether a process is known to have the file open for writing. */
  isBeingWritten(path: string, open: Open = openRegularFile): boolean {
    return inspect(path, open, (stats, file) => this.#hasWriter(file, stats)) === true;
  }

  /** Calls the listener whenever a file that was refused can be read again. Returns the function that removes it. */
  onComplete(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
      if (this.#listeners.size === 0) this.#events.close();
    };
  }

  #hasWriter(file: number, { ctimeMs }: Stats): boolean {
    return (
      isOpenForWriting(file) ??
      // Events help only a thread that watches files, and so reads them more than once. They expire, because a file can
      // be modified without being opened, as by truncate(2), and is then never closed.
      (this.#listeners.size > 0 && this.#events.isUnclosed(file) && Date.now() - ctimeMs < WAIT_MS)
    );
  }

  #refuse(path: string, open: Open): Error {
    this.#refused.set(path, open);
    this.#poll ??= setInterval(() => this.#pollRefused(), POLL_MS).unref();
    const message =
      'a process is still writing it: let that process close it, or replace the file by a rename';
    return Object.assign(new Error(message), { code: CODE });
  }

  #pollRefused(): void {
    const complete = [...this.#refused].filter(([path, open]) => !this.isBeingWritten(path, open));
    for (const [path] of complete) this.#refused.delete(path);
    if (this.#refused.size === 0) {
      clearInterval(this.#poll);
      this.#poll = undefined;
    }
    if (complete.length > 0) for (const listener of this.#listeners) listener();
  }
}

/** Shared by all readers and watchers of this thread. */
export const completeFiles = new CompleteFiles();

/** Returns undefined unless the path is a regular file that can be opened. The reader reports what is wrong then. */
function inspect<T>(path: string, open: Open, examine: (stats: Stats, file: number) => T): T | undefined {
  // The writers of other hosts can't be seen, and opening the file would block this thread while the mount hangs.
  if (isOnRemoteMount(path)) return undefined;
  let file: number | undefined;
  try {
    file = open(path);
    const stats = fstatSync(file);
    return stats.isFile() ? examine(stats, file) : undefined;
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

function versionOf({ ino, size, mtimeMs }: Stats): string {
  return `${ino}:${size}:${mtimeMs}`;
}

function openRegularFile(path: string): number {
  // Opening a named pipe would wake its writer.
  if (!statSync(path).isFile()) throw new Error('not a regular file');
  return openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
}
