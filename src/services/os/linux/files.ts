import {
  closeSync,
  constants,
  fchownSync,
  ftruncate,
  lstatSync,
  openSync,
  read,
  readlinkSync,
  readSync,
  statSync,
  writeFile as writeToDescriptor,
} from 'node:fs';
import { access, chmod, chown, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import {
  isOnRemoteMount,
  isTrusted,
  makeTemporaryDirectory,
  type OpenFile,
  openFile,
  readToEnd,
  withEntry,
} from '../../../lib/fs/index.ts';
import { compileGlob, defer, deferAsync, messageOf, systemCode, systemError } from '../../../lib/index.ts';
import { searchPath } from '../../../lib/subprocess/index.ts';
import { isShortage } from '../errors.ts';
import type { OsFiles } from '../operating-system.ts';

const MAX_SMALL_BYTES = 4 * 1024;
const MAX_TAIL_BYTES = 16 * 1024;
const MAX_LINES_BYTES = 1 << 20;
const readInPool = promisify(read);

/**
 * The calls that each change repeats are synchronous for local paths, because a round trip to the thread pool takes ten
 * times as long as they do.
 */
export const linuxFiles: OsFiles = {
  async read(path, maxBytes = MAX_SMALL_BYTES) {
    let opened: OpenFile;
    const { root, inside } = splitAtRoot(path);
    try {
      opened = openFile(inside, constants.O_RDONLY, { follow: true, root });
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return undefined;
      throw error;
    }
    const { file, stats } = opened;
    using _ = defer(() => closeSync(file));
    // A caller that expects large files may read thousands, and the pool lets other tasks run between them.
    const isSmall = maxBytes <= MAX_SMALL_BYTES && stats.size <= maxBytes && !isOnRemoteMount(path);
    const content = isSmall ? readAtOnce(file, stats.size) : undefined;
    const text = (content ?? (await readToEnd(file, maxBytes))).toString();
    return { text, changedMs: stats.mtimeMs, untrustedUid: isTrusted(stats.uid) ? undefined : stats.uid };
  },

  async write(path, text, { owner, onBehalfOf }) {
    const { root, inside } = splitAtRoot(path);
    const requireOwner = (uid: number): void => {
      if (onBehalfOf !== undefined && uid !== onBehalfOf)
        throw systemError('EACCES', `${inside} or its directory doesn't belong to user ${onBehalfOf}`);
    };
    const found = withEntry(inside, { follow: true, root }, ({ stats, directory, handle }) => {
      if (stats === undefined) {
        requireOwner(directory.stats.uid);
        const created = openSync(handle, 'wx', 0o600);
        using _ = defer(() => closeSync(created));
        if (owner !== undefined) fchownSync(created, owner, -1);
      }
      return { stats: lstatSync(handle), directoryUid: directory.stats.uid };
    });
    const { file, stats } = openFile(inside, constants.O_WRONLY, { follow: true, root });
    using _ = defer(() => closeSync(file));
    const isFound = stats.dev === found.stats.dev && stats.ino === found.stats.ino;
    const isOwners = isFound && stats.uid === (owner ?? process.geteuid?.());
    if (!isOwners || found.directoryUid !== onBehalfOf) requireOwner(stats.uid);
    await promisify(ftruncate)(file, 0);
    await promisify(writeToDescriptor)(file, text);
  },

  async expand(pattern) {
    if (!/[*?[]/.test(basename(pattern))) return [pattern];
    const glob = compileGlob(basename(pattern));
    const names = await readdir(dirname(pattern)).catch(() => []);
    return names
      .filter((name) => glob.matches(name) && (!name.startsWith('.') || glob.literal.startsWith('.')))
      .sort()
      .map((name) => join(dirname(pattern), name));
  },

  async identify(path) {
    const stats = await stat(path, { bigint: true }).catch(() => undefined);
    if (stats === undefined) return undefined;
    const id = `${stats.dev}:${stats.ino}`;
    const version = `${id}:${stats.size}:${stats.ctimeNs}`;
    const [uid, gid, mode] = [Number(stats.uid), Number(stats.gid), Number(stats.mode) & 0o7777];
    return { id, uid, gid, mode, isDirectory: stats.isDirectory(), version };
  },

  status: (path) =>
    examineLocal(path, () => {
      const stats = statSync(path, { bigint: true, throwIfNoEntry: false });
      if (stats === undefined) return undefined;
      const id = `${stats.dev}:${stats.ino}`;
      const version = `${id}:${stats.size}:${stats.ctimeNs}`;
      return { id, version, changedMs: Number(stats.ctimeMs), size: Number(stats.size) };
    }),

  list: async (directory) => (await examineLocal(directory, () => readdir(directory))) ?? [],

  linkTarget: (path) =>
    examineLocal(path, () =>
      lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() ? readlinkSync(path) : undefined,
    ),

  linkChangedMs: (path) =>
    examineLocal(path, () => {
      const stats = lstatSync(path, { throwIfNoEntry: false });
      return stats?.isSymbolicLink() ? stats.ctimeMs : undefined;
    }),

  async size(path) {
    try {
      return (isOnRemoteMount(path) ? await stat(path) : statSync(path)).size;
    } catch {
      return 0;
    }
  },

  async tail(path, from) {
    try {
      const { file, stats } = openLog(path);
      using _ = defer(() => closeSync(file));
      const start = Math.max(offsetAfterRotation(stats.size, from), stats.size - MAX_TAIL_BYTES);
      return (await readRange(file, start, stats.size)).toString();
    } catch {
      return '';
    }
  },

  async lines(path, from) {
    // A service that logs only to the journal has no file, and an empty path would name the working directory.
    if (path === '') return { text: '', end: 0 };
    let opened: OpenFile;
    try {
      opened = openLog(path);
    } catch (error) {
      const code = systemCode(error);
      if (code === 'ENOENT') return { text: '', end: 0 };
      if (isShortage(error)) throw error;
      if (code === 'ELOOP') throw new Error(`${path} is a link: set log_file to the file itself`);
      throw new Error(`can't read ${path}: ${messageOf(error)}`);
    }
    const { file, stats } = opened;
    using _ = defer(() => closeSync(file));
    const start = offsetAfterRotation(stats.size, from);
    const bytes = await readRange(file, start, Math.min(stats.size, start + MAX_LINES_BYTES));
    // A line that is longer than the maximum is cut.
    const length = bytes.lastIndexOf('\n') + 1 || (bytes.length === MAX_LINES_BYTES ? bytes.length : 0);
    return { text: bytes.toString('utf8', 0, length), end: start + length };
  },

  async withPrivateCopy(content, owner, use) {
    const directory = await makeTemporaryDirectory('confetd-compare-');
    await using _ = deferAsync(() => rm(directory, { recursive: true, force: true }));
    const path = join(directory, 'previous');
    await writeFile(path, content, { mode: 0o600 });
    if (owner !== undefined) {
      await chown(path, owner.uid, owner.gid);
      // The directory remains root's, so that nothing can be exchanged while root removes it.
      await chmod(directory, 0o711);
    }
    return await use(path);
  },

  async hasProgram(name) {
    for (const directory of name.includes('/') ? [''] : searchPath(process.env.PATH).split(':')) {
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

/** Undefined if `size` isn't the length of the file, as in /proc. Leaves the position of the descriptor as it is. */
function readAtOnce(file: number, size: number): Buffer | undefined {
  const buffer = Buffer.allocUnsafe(size + 1);
  return readSync(file, buffer, 0, size + 1, 0) === size ? buffer.subarray(0, size) : undefined;
}

/** Links below the root directory of a process have to be resolved as that process sees them. */
function splitAtRoot(path: string): { readonly root: string; readonly inside: string } {
  const [, root = '', inside = path] = /^(\/proc\/\d+\/root)(\/.*)$/s.exec(path) ?? [];
  return { root, inside };
}

/** Resolves with undefined if the path doesn't exist. */
async function examineLocal<T>(path: string, examine: () => T | Promise<T>): Promise<T | undefined> {
  if (isOnRemoteMount(path)) throw new Error(`${path} is on a network mount`);
  try {
    return await examine();
  } catch (error) {
    if (systemCode(error) === 'ENOENT' || systemCode(error) === 'ENOTDIR') return undefined;
    throw error;
  }
}

/** Doesn't follow links: log lines are shown to operators, and a link could point at a file that only root may read. */
function openLog(path: string): OpenFile {
  return openFile(path, constants.O_RDONLY, { follow: false });
}

/** A file that has become shorter was rotated, and is read from its beginning. */
function offsetAfterRotation(size: number, from: number): number {
  return size < from ? 0 : from;
}

async function readRange(file: number, start: number, end: number): Promise<Buffer> {
  if (start === end) return Buffer.alloc(0);
  const { buffer, bytesRead } = await readInPool(file, Buffer.alloc(end - start), 0, end - start, start);
  return buffer.subarray(0, bytesRead);
}
