import { closeSync, constants, fstatSync, openSync, readdirSync, readSync } from 'node:fs';
import type { ReadOnlyDisk } from '../io/disk.js';

/**
 * Reads the real file system from a thread that may block. For a small file, four trips through the thread pool would
 * take many times as long as the system calls.
 */
export const blockingDisk: ReadOnlyDisk = {
  list: async (directory) => readdirSync(directory).sort(),

  async open(path) {
    // Without O_NONBLOCK, opening a pipe would block until it has a writer.
    const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    return {
      async size() {
        const stats = fstatSync(file);
        // A pipe has no size, and a device has no end.
        if (!stats.isFile()) throw Object.assign(new Error('not a regular file'), { code: 'EISDIR' });
        return stats.size;
      },
      async read(position, length, buffer = Buffer.allocUnsafe(length)) {
        let filled = 0;
        while (filled < length) {
          const count = readSync(file, buffer, filled, length - filled, position + filled);
          if (count === 0) break;
          filled += count;
        }
        return buffer.subarray(0, filled);
      },
      close: async () => closeSync(file),
    };
  },
};
