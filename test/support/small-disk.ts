import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { scratch } from './daemon.ts';

/** Mounts a small tmpfs that a test can fill up. Returns undefined and prints the reason if mounting fails. */
export function smallDisk(megabytes: number): string | undefined {
  const directory = join(scratch(), 'disk');
  mkdirSync(directory);
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${megabytes}m`, 'tmpfs', directory], { stdio: 'pipe' });
    return directory;
  } catch {
    process.stderr.write('skipped: a full disk needs root and the right to mount a tmpfs\n');
    return undefined;
  }
}

/** Takes all free space of a disk, with the file `filler`. */
export function fillDisk(directory: string): void {
  const megabyte = Buffer.alloc(2 ** 20);
  try {
    for (;;) appendFileSync(join(directory, 'filler'), megabyte);
  } catch {
    // The disk is full, as intended.
  }
}
