import { systemError } from '../errors.ts';
import { errnoName, flock, libc } from './libc.ts';

// Record locks, which Node.js lacks: see fcntl(2). One descriptor can hold any number of them. They belong to the
// process: children don't inherit them, and they end when it closes any descriptor of the file, or exits.

const F_GETLK = 5;
const F_SETLK = 6;
const F_WRLCK = 1;
const F_UNLCK = 2;
const IS_SUPPORTED = process.platform === 'linux' && ['x64', 'arm64'].includes(process.arch);

/**
 * Locks one byte of a file that is open for writing; it may lie beyond the end. Returns undefined on success, and
 * otherwise the ID of the process that holds the lock, or 0 if that isn't visible from here. Throws system errors.
 */
export function lockByte(file: number, offset: bigint): number | undefined {
  if (!IS_SUPPORTED) throw systemError('ENOTSUP', "can't lock a file");
  const request = flock.encode({ l_type: F_WRLCK, l_start: offset, l_len: 1n });
  if (libc.fcntl(file, F_SETLK, 'void *', request) === 0) return undefined;
  const failure = errnoName();
  if (failure !== 'EAGAIN' && failure !== 'EACCES') throw systemError(failure, "can't lock a file");
  // The ID stays 0 if the lock has been released meanwhile.
  libc.fcntl(file, F_GETLK, 'void *', request);
  return Math.max(0, flock.decode(request).l_pid);
}

export function unlockByte(file: number, offset: bigint): void {
  if (IS_SUPPORTED)
    libc.fcntl(file, F_SETLK, 'void *', flock.encode({ l_type: F_UNLCK, l_start: offset, l_len: 1n }));
}
