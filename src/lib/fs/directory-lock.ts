import { type FileHandle, open, readFile } from 'node:fs/promises';
import { ConfetdError, isAddonError, messageOf, systemError } from '../errors.ts';
import { errnoName, libc } from '../linux/libc.ts';

// flock(2)
const LOCK_EX = 2;
const LOCK_NB = 4;
// lockf(3)
const F_TEST = 3;

/** A data directory that is locked by this process. */
export interface DirectoryLock {
  release(): Promise<void>;
}

/**
 * Locks a directory, which must exist, for this process. Fails with `data_dir_in_use` if another process holds the lock,
 * naming that process. The lock is released when the process exits, even if it is killed.
 */
export async function lockDirectory(directory: string): Promise<DirectoryLock> {
  let file: FileHandle | undefined;
  try {
    // The directory itself, because a lock file could be removed while it is held.
    file = await open(directory, 'r');
    const locked = file;
    if (libc.flock(file.fd, LOCK_EX | LOCK_NB) === 0) return { release: () => locked.close() };
    const failure = errnoName();
    // Linux has one number for both names.
    if (failure !== 'EAGAIN' && failure !== 'EWOULDBLOCK') throw new Error(`flock: ${failure}`);
    throw new ConfetdError(
      'data_dir_in_use',
      `data directory ${directory} is in use by another confetd (pid ${await holderOf(file)}): stop it, or set ` +
        '--data-dir to another directory',
    );
  } catch (error) {
    await file?.close();
    if (error instanceof ConfetdError || isAddonError(error)) throw error;
    throw new ConfetdError(
      'data_dir',
      `data directory ${directory} can't be locked (${messageOf(error)}): set --data-dir to a directory that this ` +
        'user can write to',
      { cause: error },
    );
  }
}

/** Whether another process has a POSIX write lock on any part of a file, which need only be open for reading. */
export function isWriteLocked(descriptor: number): boolean {
  if (libc.lockf(descriptor, F_TEST, 0) === 0) return false;
  const failure = errnoName();
  if (failure === 'EACCES' || failure === 'EAGAIN') return true;
  throw systemError(failure, "can't tell whether the file is in use: copy it to a local disk");
}

/** The kernel lists locks as `1: FLOCK  ADVISORY  WRITE PID MAJOR:MINOR:INODE 0 EOF`. */
async function holderOf(file: FileHandle): Promise<string> {
  const { ino } = await file.stat();
  const locks = await readFile('/proc/locks', 'utf8').catch(() => '');
  return new RegExp(`FLOCK .* (\\d+) \\w+:\\w+:${ino} `).exec(locks)?.[1] ?? 'unknown';
}
