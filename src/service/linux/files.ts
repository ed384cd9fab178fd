import { access, constants, type FileHandle, open, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, systemCode } from '../../base/errors.js';
import { searchPath } from '../../command/search-path.js';
import type { HostFiles } from '../host.js';

const MAX_SMALL_BYTES = 4 * 1024;
const MAX_TAIL_BYTES = 16 * 1024;
const MAX_LINES_BYTES = 1 << 20;

export const hostFiles: HostFiles = {
  async read(path, maxBytes = MAX_SMALL_BYTES) {
    let file: FileHandle;
    try {
      file = await openFile(path);
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return undefined;
      throw error;
    }
    try {
      // Files in /proc don't tell their size.
      const chunks: Buffer[] = await file.createReadStream({ end: maxBytes, autoClose: false }).toArray();
      const contents = Buffer.concat(chunks);
      if (contents.length > maxBytes) throw new Error(`it is longer than ${maxBytes} bytes`);
      return contents.toString();
    } finally {
      await file.close();
    }
  },

  changedMs: async (path) => (await stat(path)).mtimeMs,

  size: async (path) => (await stat(path).catch(() => undefined))?.size ?? 0,

  async tail(path, from) {
    const file = await openLog(path).catch(() => undefined);
    if (file === undefined) return '';
    try {
      const { size } = await file.stat();
      return (await part(file, Math.max(startOf(size, from), size - MAX_TAIL_BYTES), size)).toString();
    } catch {
      return '';
    } finally {
      await file.close();
    }
  },

  async lines(path, from) {
    let file: FileHandle;
    try {
      file = await openLog(path);
    } catch (error) {
      const code = systemCode(error);
      if (code === 'ENOENT') return { text: '', end: 0 };
      if (code === 'ELOOP') throw new Error(`${path} is a link: set log_file to the file itself`);
      throw new Error(`can't read ${path}: ${messageOf(error)}`);
    }
    try {
      const { size } = await file.stat();
      const start = startOf(size, from);
      const bytes = await part(file, start, Math.min(size, start + MAX_LINES_BYTES));
      // A line that is longer than the maximum is cut.
      const length = bytes.lastIndexOf('\n') + 1 || (bytes.length === MAX_LINES_BYTES ? bytes.length : 0);
      return { text: bytes.toString('utf8', 0, length), end: start + length };
    } finally {
      await file.close();
    }
  },

  async hasProgram(name) {
    for (const directory of searchPath(process.env.PATH).split(':')) {
      try {
        await access(join(directory, name), constants.X_OK);
        return true;
      } catch {
        // Not in this directory.
      }
    }
    return false;
  },
};

/** The user of a service may have replaced its file, and opening a named pipe would wait until it has a writer. */
async function openFile(path: string, flags = 0): Promise<FileHandle> {
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK | flags);
  if ((await file.stat()).isFile()) return file;
  await file.close();
  throw new Error('it is not a regular file');
}

/** Lines of a log are shown to operators, so it must not be a link to a file that only root may read. */
function openLog(path: string): Promise<FileHandle> {
  return openFile(path, constants.O_NOFOLLOW);
}

/** A file that is shorter than before was rotated. */
function startOf(size: number, from: number): number {
  return size < from ? 0 : from;
}

async function part(file: FileHandle, start: number, end: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(end - start), 0, end - start, start);
  return buffer.subarray(0, bytesRead);
}
