import { closeSync, constants, read } from 'node:fs';
import { promisify } from 'node:util';
import type { ReadOnlyFile } from '../io/disk.ts';
import { openFile } from './safe-path.ts';

const readAt = promisify(read);

/** A regular file that is open for reading. */
export interface SourceFile extends ReadOnlyFile {
  readonly descriptor: number;
}

/** Opens a file whose path another account may have changed. Fails as {@link openFile} does. */
export function openSourceFile(path: string): SourceFile {
  const { file, stats } = openFile(path, constants.O_RDONLY);
  return {
    descriptor: file,
    size: async () => stats.size,
    async read(position, length, buffer = Buffer.allocUnsafe(length)) {
      let filled = 0;
      while (filled < length) {
        const { bytesRead } = await readAt(file, buffer, filled, length - filled, position + filled);
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      return buffer.subarray(0, filled);
    },
    close: async () => closeSync(file),
  };
}
