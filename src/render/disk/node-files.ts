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
  futimesSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  type Stats,
  statSync,
  unlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import pLimit from 'p-limit';
import {
  type DirectoryEntry,
  describeUser,
  isTrusted,
  openFile,
  renameFile,
  withEntry,
} from '../../lib/fs/index.ts';
import {
  ConfetdError,
  defer,
  isAddonError,
  messageOf,
  systemCode,
  systemError,
  threadsForFiles,
} from '../../lib/index.ts';
import { BlockingWritePolicy, type Clock, type Log, sleep } from '../../lib/io/index.ts';
import { planCopy, planOwnCopy, removeTemporary } from './check-copy.ts';
import { allowReading, copyAttributes, hasMark, setMark } from './extended-attributes.ts';
import { type Attributes, type CheckCopy, type FileNow, MAX_FILE_BYTES, type RenderFiles } from './files.ts';

/** Maximum process ID on 64-bit Linux. */
const MAX_PID = 2 ** 22;
/** Thousands of files of one directory are resolved and read together at a start. */
const READ_ONLY = { follow: true, isShared: true };

/** A modification time that is further ahead wasn't set by `makeLater`, and the new one differs from it anyway. */
const MAX_AHEAD_MS = 86_400_000;
/** After this long, a write gets another second than the last. The clock of file systems lags by a tick. */
const NEXT_SECOND_MS = 1_020;

const fdatasyncInPool = promisify(fdatasync);
const fsyncInPool = promisify(fsync);

/**
 * Accesses the real file system from a thread that may block: everything is synchronous except syncs of several files,
 * of large ones, or on a slow disk. A swap makes about twenty calls of a few microseconds each; through libuv's thread
 * pool, each would take a tenth of a millisecond. For a mount that may hang, `isolated-files.ts` runs this class in another
 * process.
 *
 * Every path is resolved by `safe-path.ts`, in the same call that uses it.
 */
export class NodeRenderFiles implements RenderFiles {
  readonly process = process.pid;
  readonly isRoot = process.geteuid?.() === 0;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #direct = new BlockingWritePolicy();
  /** Number of files whose content is being made durable. */
  #syncing = 0;
  /**
   * Bounds the files and directories that are open to be synced, and so the threads of the pool that they occupy. The
   * bound holds for the whole daemon, because only the renderer's thread writes: those of previews and checks only read.
   */
  readonly #limit = pLimit(threadsForFiles(process.env));
  /** Syncs that haven't begun, by directory. Later callers can share them. */
  readonly #queuedSyncs = new Map<string, Promise<void>>();

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  async resolve(path: string): Promise<string> {
    return withEntry(path, READ_ONLY, (entry) => entry.path);
  }

  async read(path: string): Promise<FileNow | undefined> {
    const opened = ifThere(() => openFile(path, constants.O_RDONLY, READ_ONLY));
    if (opened === undefined) return undefined;
    const { file, stats, mayBePlanted } = opened;
    using _ = defer(() => closeSync(file));
    const { mode, uid, gid, ctimeMs: changedAtMs, mtimeMs: modifiedAtMs } = stats;
    const now = {
      content: contentOf(file, stats, path),
      mode: mode & 0o7777,
      uid,
      gid,
      changedAtMs,
      modifiedAtMs,
    };
    return mayBePlanted && this.isRoot ? { ...now, mayBePlanted } : now;
  }

  async isMarked(path: string): Promise<boolean> {
    const { file } = openFile(path, constants.O_RDONLY, READ_ONLY);
    using _ = defer(() => closeSync(file));
    return hasMark(file);
  }

  create(path: string, attributes: Attributes, content: Buffer, like?: string): Promise<void> {
    return this.#limit(() =>
      this.#create(path, attributes, like, (file) => {
        writeFileSync(file, content);
        return this.#syncData(file, content.length);
      }),
    );
  }

  async createCheckCopy(
    staged: string,
    attributes: Attributes,
    content: Buffer,
    like?: string,
  ): Promise<CheckCopy | undefined> {
    const plan = this.isRoot ? planCopy(dirname(staged), attributes) : planOwnCopy(dirname(staged));
    if (plan === undefined) return undefined;
    const { temporary, mode, uids, gids } = plan;
    const gid = this.isRoot ? attributes.gid : undefined;
    const path = temporary === undefined ? staged : join(temporary, basename(staged));
    const remove = async (): Promise<void> =>
      temporary === undefined ? this.remove(path) : removeTemporary(path);
    try {
      await this.#limit(() =>
        this.#create(path, { mode, uid: undefined, gid }, like, async (file) => {
          allowReading(file, uids, gids);
          writeFileSync(file, content);
        }),
      );
    } catch (error) {
      if (temporary !== undefined) await remove();
      throw error;
    }
    return { path, remove };
  }

  async #create(
    path: string,
    attributes: Attributes,
    like: string | undefined,
    write: (file: number) => Promise<void>,
  ): Promise<void> {
    // Never more permissive than requested, and unreadable for others until the owner is set.
    const isFinal = attributes.uid === undefined && attributes.gid === undefined && like === undefined;
    const file = atName(path, ({ handle }) => openSync(handle, 'wx', isFinal ? attributes.mode : 0o600));
    try {
      setOwner(file, attributes);
      if (attributes.isMarked === true) setMark(file);
      if (like !== undefined) this.#inherit(like, file, attributes.mode);
      setMode(file, attributes);
      await write(file);
    } catch (error) {
      await this.remove(path).catch(() => undefined);
      // The error of a failed write or sync doesn't name the file.
      if (error instanceof Error && 'syscall' in error && !error.message.includes(path))
        error.message += ` '${path}'`;
      throw error;
    } finally {
      closeSync(file);
    }
  }

  /** Gives a new file the ACL and the extended attributes of the one that it is to replace. */
  #inherit(path: string, file: number, mode: number): void {
    const old = ifThere(() => openFile(path, constants.O_RDONLY));
    if (old === undefined) return;
    try {
      // An account that plants a file must not decide who can access the file of another owner.
      if (old.isExposed && !isTrusted(old.stats.uid) && old.stats.uid !== fstatSync(file).uid) return;
      const errors = copyAttributes(old.file, file, mode);
      if (errors.length > 0)
        this.#log.warn({ path }, `not all attributes of ${path} are kept: ${errors.join(', ')}`);
    } catch (error) {
      if (isAddonError(error)) throw error;
      throw new Error(
        `the ACL and extended attributes of ${path} can't be copied to the new file (${messageOf(error)}): write in_place = true to keep the file itself, or remove them with setfacl -b and setfattr -x`,
      );
    } finally {
      closeSync(old.file);
    }
  }

  overwrite(path: string, attributes: Attributes, content: Buffer, isLater = false): Promise<void> {
    return this.#limit(() => this.#overwrite(path, attributes, content, isLater));
  }

  async #overwrite(path: string, attributes: Attributes, content: Buffer, isLater: boolean): Promise<void> {
    const { file, stats, isExposed } = openFile(path, constants.O_RDWR);
    using _ = defer(() => closeSync(file));
    if (isExposed && !isTrusted(stats.uid) && (attributes.uid ?? stats.uid) !== stats.uid)
      throw new ConfetdError(
        'config',
        `${path} isn't overwritten, because ${describeUser(stats.uid)} could have put it there and would keep access to it under its new owner: remove the file, or change its owner yourself`,
      );
    const maySetTime = this.isRoot || stats.uid === process.geteuid?.();
    if (isLater && !maySetTime && Math.abs(this.#clock.wallMs() - stats.mtimeMs) < NEXT_SECOND_MS)
      await sleep(this.#clock, NEXT_SECOND_MS);
    const before = contentOf(file, stats, path);
    try {
      setOwner(file, attributes);
      setMode(file, attributes);
      replaceContent(file, content);
      if (isLater && maySetTime) makeLater(file, stats);
      await this.#syncData(file, content.length);
    } catch (error) {
      try {
        // This usually works on a full disk too, since the file still has its blocks.
        replaceContent(file, before);
        setOwner(file, stats);
        setMode(file, { mode: stats.mode & 0o7777 });
      } catch {
        // The first error is the one to report.
      }
      throw error;
    }
  }

  async #syncData(file: number, bytes: number): Promise<void> {
    this.#syncing++;
    using _ = defer(() => this.#syncing--);
    // Files that are written in the same turn are synced together, which takes hardly longer than one of them.
    await Promise.resolve();
    const isDirect = this.#syncing === 1 && this.#direct.allows(bytes);
    const beganMs = this.#clock.monotonicMs();
    if (isDirect) fdatasyncSync(file);
    else await fdatasyncInPool(file);
    const nowMs = this.#clock.monotonicMs();
    this.#direct[isDirect ? 'recordBlocking' : 'recordPooled'](nowMs - beganMs, nowMs);
  }

  async rename(from: string, to: string, isLater = false): Promise<void> {
    const replaced = isLater ? atName(to, ({ stats }) => stats) : undefined;
    if (replaced !== undefined) {
      const { file } = openFile(from, constants.O_RDONLY);
      using _ = defer(() => closeSync(file));
      makeLater(file, replaced);
    }
    renameFile(from, to);
  }

  async canRename(from: string, to: string): Promise<boolean> {
    return inDirectory(from, ({ directory: source }) =>
      inDirectory(to, ({ directory: target }) => {
        if (source.stats.dev !== target.stats.dev) return false;
        try {
          // Without a name, nothing is renamed; but Linux compares the mounts first.
          renameSync(`${source.handle}/.confetd`, `${target.handle}/.`);
          return true;
        } catch (error) {
          return systemCode(error) !== 'EXDEV';
        }
      }),
    );
  }

  syncDirectory(directory: string): Promise<void> {
    return this.#queuedSyncs.getOrInsertComputed(directory, () =>
      this.#limit(() => this.#syncDirectory(directory)),
    );
  }

  async #syncDirectory(directory: string): Promise<void> {
    this.#queuedSyncs.delete(directory);
    const file = inDirectory(directory, ({ handle }) => openSync(handle, 'r'));
    try {
      await fsyncInPool(file);
    } catch (error) {
      // The file system can't sync directories, as squashfs can't, in which a writable file may be mounted.
      if (systemCode(error) !== 'EINVAL') throw error;
    } finally {
      closeSync(file);
    }
  }

  async remove(path: string): Promise<void> {
    ifThere(() => atName(path, ({ handle, stats }) => stats && unlinkSync(handle)));
  }

  async removeIfEmpty(directory: string): Promise<boolean> {
    try {
      atName(directory, ({ handle }) => rmdirSync(handle));
      return true;
    } catch (error) {
      if (['ENOENT', 'ENOTEMPTY', 'EEXIST'].includes(systemCode(error) ?? '')) return false;
      throw error;
    }
  }

  async list(directory: string): Promise<readonly string[]> {
    return ifThere(() => inDirectory(directory, ({ handle }) => readdirSync(handle))) ?? [];
  }

  async version(path: string): Promise<string> {
    try {
      const options = { bigint: true, throwIfNoEntry: false } as const;
      const own = lstatSync(path, options);
      // A link that is switched to another file and back leaves its target as it was.
      const link = own?.isSymbolicLink() === true ? ` via ${own.ino}:${own.ctimeNs}` : '';
      // Any link may be followed here: the result only decides whether the file is read again.
      const stats = link === '' ? own : statSync(path, options);
      if (stats === undefined) return 'missing';
      // Records keep this across a reboot, after which a device may have another number.
      const { ino, size, mtimeNs, ctimeNs } = stats;
      return `${ino}:${size}:${mtimeNs}:${ctimeNs}${link}`;
    } catch (error) {
      return systemCode(error) === 'ENOTDIR' ? 'missing' : 'unknown';
    }
  }

  async makeDirectory(directory: string, mode: number): Promise<void> {
    const parents: string[] = [];
    const create = { mode, onCreate: (parent: string) => void parents.push(parent) };
    withEntry(`${directory}/.`, { follow: true, create }, () => undefined);
    for (const parent of parents) await this.syncDirectory(parent);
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

/** For calls that act on a name, and don't follow it if it is a link. */
function atName<T>(path: string, use: (entry: DirectoryEntry) => T): T {
  return withEntry(path, { follow: false }, use);
}

function inDirectory<T>(directory: string, use: (entry: DirectoryEntry) => T): T {
  return withEntry(`${directory}/.`, { follow: true }, use);
}

function contentOf(file: number, { size }: Stats, path: string): Buffer {
  if (size > MAX_FILE_BYTES) throw systemError('EFBIG', `larger than ${MAX_FILE_BYTES} bytes: ${path}`);
  // Files in /proc have no size, and readFileSync would read them without a limit.
  return size === 0 ? Buffer.alloc(0) : readFileSync(file);
}

function replaceContent(file: number, content: Buffer): void {
  for (let at = 0; at < content.length;) at += writeSync(file, content, at, content.length - at, at);
  ftruncateSync(file, content.length);
}

function makeLater(file: number, replaced: Stats): void {
  const { atimeMs, mtimeMs } = fstatSync(file);
  const second = Math.floor(replaced.mtimeMs / 1000) + 1;
  if (mtimeMs < second * 1000 && second * 1000 < mtimeMs + MAX_AHEAD_MS)
    futimesSync(file, atimeMs / 1000, second);
}

function setOwner(file: number, { uid, gid }: Attributes): void {
  if (uid === undefined && gid === undefined) return;
  const now = fstatSync(file);
  const wanted = { uid: uid ?? now.uid, gid: gid ?? now.gid };
  if (wanted.uid !== now.uid || wanted.gid !== now.gid) fchownSync(file, wanted.uid, wanted.gid);
}

/** Comes after chown, which clears some bits, and undoes the effect of the umask. */
function setMode(file: number, { mode }: Pick<Attributes, 'mode'>): void {
  // Only the owner may set the mode, even to the same value.
  if ((fstatSync(file).mode & 0o7777) !== mode) fchmodSync(file, mode);
}

/** Returns undefined on ENOENT. */
function ifThere<T>(operation: () => T): T | undefined {
  try {
    return operation();
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return undefined;
    throw error;
  }
}
