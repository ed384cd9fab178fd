import { getSystemErrorName } from 'node:util';
import { systemError } from '../errors.js';
import { loadPackage } from '../package.js';

// Record locks, which Node.js lacks: see fcntl(2). One descriptor can hold any number of them. They belong to the
// process: children don't inherit them, and they end when it closes any descriptor of the file, or exits.

const F_GETLK = 5;
const F_SETLK = 6;
const F_WRLCK = 1;
const F_UNLCK = 2;
/** The layout of `struct flock` on 64-bit Linux. */
const FLOCK = { type: 0, start: 8, length: 16, pid: 24, bytes: 32 } as const;

/**
 * Locks one byte of a file that is open for writing; it may lie beyond the end. Returns undefined on success, and
 * otherwise the ID of the process that holds the lock, or 0 if that isn't visible from here. Throws system errors.
 */
export function lockByte(file: number, offset: bigint): number | undefined {
  const request = requestFor(F_WRLCK, offset);
  const failure = fcntl(file, F_SETLK, request);
  if (failure === undefined) return undefined;
  if (failure !== 'EAGAIN' && failure !== 'EACCES') throw systemError(failure, "can't lock a file");
  // The ID stays 0 if the lock has been released meanwhile.
  fcntl(file, F_GETLK, request);
  return Math.max(0, request.readInt32LE(FLOCK.pid));
}

export function unlockByte(file: number, offset: bigint): void {
  fcntl(file, F_SETLK, requestFor(F_UNLCK, offset));
}

function requestFor(type: number, offset: bigint): Buffer {
  const request = Buffer.alloc(FLOCK.bytes);
  request.writeInt16LE(type, FLOCK.type);
  request.writeBigInt64LE(offset, FLOCK.start);
  request.writeBigInt64LE(1n, FLOCK.length);
  return request;
}

let call: ((...values: unknown[]) => number) | undefined;

/** Returns the name of the error; undefined on success. */
function fcntl(file: number, command: number, request: Buffer): string | undefined {
  if (process.platform !== 'linux' || !['x64', 'arm64'].includes(process.arch)) return 'ENOTSUP';
  call ??= loadPackage('koffi').load(null).func('int fcntl(int fd, int command, void *lock)');
  return call(file, command, request) === 0 ? undefined : getSystemErrorName(-loadPackage('koffi').errno());
}
