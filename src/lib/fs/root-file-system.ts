import { readFileSync, statSync } from 'node:fs';
import { attempt } from '../attempt.ts';
import { parseMountInfo } from './mounts/mountinfo.ts';

/** The file system at `/`. It outlasts a reboot and the restart of a container, but each new container has another. */
export interface RootFileSystem {
  readonly id: string;
  /** Unix milliseconds. */
  readonly createdAtMs: number;
}

/** Leaves out the number of the device, which can change at each boot or mount. */
export function rootFileSystem(): RootFileSystem {
  const { ino, birthtimeMs, ctimeMs } = statSync('/');
  // Some file systems have no time of birth.
  const createdAtMs = Math.floor(birthtimeMs || ctimeMs);
  return { id: `${ino} ${createdAtMs} ${mountedDirectory()}`, createdAtMs };
}

/** A snapshot of btrfs has the inode and the times of its origin, so only its path tells it apart. */
function mountedDirectory(): string {
  const mounts = parseMountInfo(attempt(() => readFileSync('/proc/self/mountinfo', 'utf8')) ?? '');
  return mounts.findLast(({ point }) => point === '/')?.root ?? '/';
}
