import { hash } from 'node:crypto';
import { closeSync, constants, lstatSync, mkdirSync, openSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isolate, type PathOperation, withEntry } from '../../lib/fs/index.ts';
import { addCount, messageOf, systemCode } from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
import { lockByte, unlockByte } from '../../lib/linux/index.ts';
import type { Holder, HostLocks } from './locks.ts';

const FLAGS = constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW | constants.O_NONBLOCK;
/** Linux keeps the locks of a file in a list: taking 10,000 in one file needs seconds. */
const FILES = 32n;

/** A text that is the same for all paths that lead to one directory entry, through links or bind mounts. */
export const IDENTIFY: PathOperation<[string], string> = {
  name: 'identify',
  paths: (path) => [path],
  run: async (path) => identify(path),
};

/**
 * Each path is one locked byte in one of a few empty files that all processes of an account share, so the number of
 * descriptors is bounded. No other account can open these files, and so none can hold a lock in them. A process must have only
 * one instance. See docs/decisions/0030-locks-between-processes.md.
 */
export class NodeLocks implements HostLocks {
  readonly #log: Log;
  readonly #directories: readonly string[];
  readonly #identify: (path: string) => Promise<string>;
  /** The descriptors of the shared lock files, by name. */
  readonly #shared = new Map<string, readonly number[]>();
  /** The descriptors of the lock files in directories. */
  readonly #own: number[] = [];
  readonly #offsets = new Map<string, bigint>();
  /** The number of paths that share each offset. */
  readonly #counts = new Map<bigint, number>();

  constructor(log: Log, directories = lockDirectoriesOf(process.geteuid?.() ?? 0)) {
    this.#log = log;
    this.#directories = directories;
    this.#identify = isolate(IDENTIFY, log);
  }

  async lock(path: string): Promise<Holder | undefined> {
    const offset = hash('sha256', await this.#identify(path), 'buffer').readBigUInt64LE() >> 2n;
    if (this.#offsets.get(path) === offset) return undefined;
    this.unlock(path);
    const files = this.#filesOf(offset);
    for (const [index, file] of files.entries()) {
      const pid = lockByte(file, offset);
      if (pid === undefined) continue;
      for (const locked of files.slice(0, index)) unlockByte(locked, offset);
      return { pid };
    }
    this.#offsets.set(path, offset);
    addCount(this.#counts, offset, 1);
    return undefined;
  }

  /** A file in the directory reaches other accounts and containers, and a daemon without files writes nowhere else. */
  async lockDirectory(path: string): Promise<Holder | undefined> {
    let file: number | undefined;
    try {
      file = withEntry(join(path, 'lock'), { follow: false }, ({ handle }) => openSync(handle, FLAGS, 0o600));
      const pid = lockByte(file, 0n);
      if (pid !== undefined) return { pid };
      this.#own.push(file);
      file = undefined;
    } catch (error) {
      // A directory that is full or read-only is reported by the first write to it.
      this.#log.debug({ path, error: messageOf(error) }, "the directory's lock file can't be used");
      return await this.lock(path);
    } finally {
      if (file !== undefined) closeSync(file);
    }
    return undefined;
  }

  unlock(path: string): void {
    const offset = this.#offsets.get(path);
    if (offset === undefined) return;
    this.#offsets.delete(path);
    if (addCount(this.#counts, offset, -1) > 0) return;
    for (const file of this.#filesOf(offset)) unlockByte(file, offset);
  }

  unlockAll(): void {
    for (const file of [...this.#shared.values(), this.#own.splice(0)].flat()) closeSync(file);
    this.#shared.clear();
    this.#offsets.clear();
    this.#counts.clear();
  }

  /** The open lock files that have this offset: one in each directory that can be used. */
  #filesOf(offset: bigint): readonly number[] {
    const name = String(offset % FILES);
    const known = this.#shared.get(name);
    if (known !== undefined) return known;
    const files: number[] = [];
    const errors: unknown[] = [];
    for (const directory of this.#directories) {
      try {
        files.push(openLockFile(directory, name));
      } catch (error) {
        errors.push(error);
      }
    }
    const temporary = errors.find((error) => ['EMFILE', 'ENFILE'].includes(systemCode(error) ?? ''));
    if (temporary !== undefined) {
      for (const file of files) closeSync(file);
      throw temporary;
    }
    if (files.length === 0 && this.#shared.size === 0)
      this.#log.warn(
        {},
        `destinations can't be locked (${errors.map(messageOf).join('; ')}): make sure that no other confetd writes the same files`,
      );
    this.#shared.set(name, files);
    return files;
  }
}

/** Either may be missing, read-only, private to a service, cleaned up, or taken by another account, so both are used. */
function lockDirectoriesOf(uid: number): readonly string[] {
  return [uid === 0 ? '/run/confetd-locks' : `/tmp/confetd-locks-${uid}`, `/dev/shm/confetd-locks-${uid}`];
}

/** Opens or creates a file that supports locks, in a directory that only this account can enter. */
function openLockFile(directory: string, name: string): number {
  try {
    mkdirSync(directory, 0o700);
  } catch (error) {
    if (systemCode(error) !== 'EEXIST') throw error;
  }
  const stats = lstatSync(directory);
  if (!stats.isDirectory() || stats.uid !== process.geteuid?.() || (stats.mode & 0o077) !== 0)
    throw new Error(`${directory} isn't a private directory of this user`);
  const file = openSync(join(directory, name), FLAGS, 0o600);
  try {
    lockByte(file, 0n);
    unlockByte(file, 0n);
    return file;
  } catch (error) {
    closeSync(file);
    throw error;
  }
}

/** The inode of the nearest directory that exists, and the names below it. */
function identify(path: string): string {
  try {
    return withEntry(path, { follow: true }, ({ path: real }) => {
      const { dev, ino } = statSync(dirname(real), { bigint: true });
      return `${dev}:${ino}/${basename(real)}`;
    });
  } catch (error) {
    // Reading the file reports why it can't be reached.
    if (systemCode(error) !== 'ENOENT' || dirname(path) === path) return path;
    return `${identify(dirname(path))}/${basename(path)}`;
  }
}
