import {
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  fsync,
  ftruncateSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { systemCode, systemError } from '../../base/errors.js';
import type { Clock } from '../../io/clock.js';
import { DirectWrites } from '../../io/direct-writes.js';
import type { ExtendedAttributes } from './extended-attributes.js';
import { type Attributes, type FileNow, MAX_FILE_BYTES, type RenderFiles } from './files.js';

/** Maximum number of symbolic links to follow, as on Linux. */
const MAX_LINKS = 40;
/** Maximum process ID on 64-bit Linux. */
const MAX_PID = 2 ** 22;

/**
 * Accesses the real file system from a thread that may block: everything is synchronous except syncs of several files,
 * of large ones, or on a slow disk. A swap makes about twenty calls of a few microseconds each; through libuv's thread
 * pool, each would take a tenth of a millisecond. Besides, the pool's threads are shared with the member's log, which
 * must not queue behind a network file system that hangs.
 */
export class NodeRenderFiles implements RenderFiles {
  readonly process = process.pid;
  readonly #extended: ExtendedAttributes;
  readonly #clock: Clock;
  readonly #direct = new DirectWrites();
  /** Number of files whose content is being made durable. */
  #syncing = 0;

  constructor(extended: ExtendedAttributes, clock: Clock) {
    this.#extended = extended;
    this.#clock = clock;
  }

  async resolve(path: string): Promise<string> {
    let at = path;
    for (let links = 0; links < MAX_LINKS; links++) {
      const found = ifThere(() => realpathSync.native(at));
      if (found !== undefined) return found;
      // Nothing is there yet, or only a link to something that doesn't exist.
      const real = join(realpathSync.native(dirname(at)), basename(at));
      const link = ifThere(() => lstatSync(real));
      if (link?.isSymbolicLink() !== true) return real;
      at = resolve(dirname(real), readlinkSync(real));
    }
    throw systemError('ELOOP', `too many links: ${path}`);
  }

  async read(path: string): Promise<FileNow | undefined> {
    // Without O_NONBLOCK, opening a pipe would wait for a writer.
    const file = ifThere(() => openToRead(path));
    if (file === undefined) return undefined;
    try {
      const stats = fstatSync(file);
      if (!stats.isFile()) throw systemError('EISDIR', `not a regular file: ${path}`);
      if (stats.size > MAX_FILE_BYTES) {
        throw systemError('EFBIG', `larger than ${MAX_FILE_BYTES} bytes: ${path}`);
      }
      const { mode, uid, gid, ctimeMs: changedAtMs } = stats;
      // Files in /proc have no size, and readFileSync would read them without a limit.
      const content = stats.size === 0 ? Buffer.alloc(0) : readFileSync(file);
      return { content, mode: mode & 0o7777, uid, gid, changedAtMs };
    } finally {
      closeSync(file);
    }
  }

  async create(path: string, attributes: Attributes, content: Buffer, like?: string): Promise<void> {
    // Never more permissive than requested, and unreadable for others until the owner is set.
    const isFinal = attributes.uid === undefined && attributes.gid === undefined && like === undefined;
    const file = openSync(path, 'wx', isFinal ? attributes.mode : 0o600);
    try {
      if (like !== undefined) await this.#extended.copy(like, path);
      apply(file, attributes);
      writeFileSync(file, content);
      await this.#syncData(file, content.length);
    } catch (error) {
      rmSync(path, { force: true });
      // The error of a failed write or sync doesn't name the file.
      if (error instanceof Error && systemCode(error) !== undefined && !error.message.includes(path))
        error.message += ` '${path}'`;
      throw error;
    } finally {
      closeSync(file);
    }
  }

  async overwrite(path: string, attributes: Attributes, content: Buffer): Promise<void> {
    const file = openSync(path, 'r+');
    try {
      apply(file, attributes);
      writeFileSync(file, content);
      ftruncateSync(file, content.length);
      await this.#syncData(file, content.length);
    } finally {
      closeSync(file);
    }
  }

  async #syncData(file: number, bytes: number): Promise<void> {
    this.#syncing++;
    try {
      // Files that are written in the same turn are synced together, which takes hardly longer than one of them.
      await Promise.resolve();
      const isDirect = this.#syncing === 1 && this.#direct.allow(bytes);
      const beganMs = this.#clock.monotonicMs();
      if (isDirect) fdatasyncSync(file);
      else await promisify(fdatasync)(file);
      const nowMs = this.#clock.monotonicMs();
      this.#direct[isDirect ? 'blocked' : 'waited'](nowMs - beganMs, nowMs);
    } finally {
      this.#syncing--;
    }
  }

  async rename(from: string, to: string): Promise<void> {
    renameSync(from, to);
  }

  async hasExtendedAttributes(path: string): Promise<boolean> {
    return this.#extended.has(path);
  }

  async canRename(from: string, to: string): Promise<boolean> {
    if (statSync(from).dev !== statSync(to).dev) return false;
    try {
      // Without a name, nothing is renamed; but Linux compares the mounts first.
      renameSync(join(from, '.confetd'), `${to}/.`);
      return true;
    } catch (error) {
      return systemCode(error) !== 'EXDEV';
    }
  }

  async syncDirectory(directory: string): Promise<void> {
    const handle = openSync(directory, 'r');
    try {
      await promisify(fsync)(handle);
    } finally {
      closeSync(handle);
    }
  }

  async remove(path: string): Promise<void> {
    rmSync(path, { force: true });
  }

  async list(directory: string): Promise<readonly string[]> {
    return ifThere(() => readdirSync(directory)) ?? [];
  }

  async version(path: string): Promise<string> {
    try {
      const { dev, ino, size, mtimeNs, ctimeNs } = statSync(path, { bigint: true });
      return `${dev}:${ino}:${size}:${mtimeNs}:${ctimeNs}`;
    } catch {
      return 'missing';
    }
  }

  async makeDirectory(directory: string, mode: number): Promise<void> {
    const first = mkdirSync(directory, { recursive: true, mode });
    if (first === undefined) return;
    for (let made = directory; made.length >= first.length; made = dirname(made)) {
      await this.syncDirectory(dirname(made));
    }
  }

  isRunning(pid: number): boolean {
    // A larger number would reach the system as a negative one, which addresses a process group.
    if (pid < 1 || pid > MAX_PID) return false;
    try {
      return process.kill(pid, 0);
    } catch (error) {
      return systemCode(error) === 'EPERM';
    }
  }
}

function openToRead(path: string): number {
  try {
    return openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    // Opening a socket, or a device without hardware, fails with one of these.
    if (systemCode(error) !== 'ENXIO' && systemCode(error) !== 'ENODEV') throw error;
    throw systemError('EISDIR', `not a regular file: ${path}`);
  }
}

function apply(file: number, { mode, uid, gid }: Attributes): void {
  if (uid !== undefined || gid !== undefined) {
    const now = fstatSync(file);
    const wanted = { uid: uid ?? now.uid, gid: gid ?? now.gid };
    if (wanted.uid !== now.uid || wanted.gid !== now.gid) fchownSync(file, wanted.uid, wanted.gid);
  }
  // After chown, which clears some bits, and to undo the effect of the umask. Only the owner may set the mode, even
  // to the same value.
  if ((fstatSync(file).mode & 0o7777) !== mode) fchmodSync(file, mode);
}

/** Returns undefined on ENOENT. */
function ifThere<T>(look: () => T): T | undefined {
  try {
    return look();
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return undefined;
    throw error;
  }
}
