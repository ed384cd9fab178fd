import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { scratch } from './daemon.js';

/** A directory of its own size, so that it can be full; undefined, with a printed reason, where none can be made. */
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
