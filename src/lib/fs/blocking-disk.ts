import { closeSync, constants, fstatSync, openSync, readdirSync, readFileSync } from 'node:fs';
import { defer } from '../defer.ts';
import type { ReadOnlyDisk } from '../io/disk.ts';
import { completeFiles } from './complete-files.ts';

/**
 * Reads the real file system from a thread that may block. For a small file, four trips through the thread pool would
 * take many times as long as the system calls. A file is read as a whole when it is opened, once it is complete.
 */
export const blockingDisk: ReadOnlyDisk = {
  list: async (directory) => readdirSync(directory).sort(),

  async open(path) {
    const bytes = await completeFiles.read(path, async () => readRegularFile(path));
    return {
      size: async () => bytes.length,
      read: async (position, length) => bytes.subarray(position, position + length),
      close: async () => undefined,
    };
  },
};

function readRegularFile(path: string): Buffer {
  // Without O_NONBLOCK, opening a pipe would block until it has a writer.
  const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  using _ = defer(() => closeSync(file));
  const stats = fstatSync(file);
  // A pipe has no size, and a device has no end.
  if (!stats.isFile()) throw Object.assign(new Error('not a regular file'), { code: 'EISDIR' });
  // Files in /proc have no size, and readFileSync would read them without a limit.
  return stats.size === 0 ? Buffer.alloc(0) : readFileSync(file);
}
