import { constants, open } from 'node:fs/promises';
import { messageOf, systemCode } from '../../../lib/index.js';

/** Maximum size of a file in bytes. */
const MAX_FILE_BYTES = 1 << 20;

/** Returns the bytes of a configuration file, or the reason why it can't be read. */
export async function contents(path: string): Promise<Buffer | string> {
  try {
    // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
    const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      const stats = await file.stat();
      if (!stats.isFile()) return 'not a regular file: remove it from this directory';
      if (stats.size > MAX_FILE_BYTES) return `longer than the maximum of ${MAX_FILE_BYTES} bytes`;
      return await file.readFile();
    } finally {
      await file.close();
    }
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return 'gone, or a link to a file that does not exist';
    if (systemCode(error) === 'EACCES') return 'no permission to read it: change its mode or its owner';
    return `can't be read: ${messageOf(error)}`;
  }
}
