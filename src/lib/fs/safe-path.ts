import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readlinkSync,
  renameSync,
  type Stats,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { ConfetdError, systemCode, systemError } from '../errors.ts';
import { printableLine } from '../text/printable.ts';
import { BurstCache } from './burst-cache.ts';
import {
  type Directory,
  describeWriter,
  isAmong,
  isHardLinked,
  mayBePlanted,
  type Writer,
  writersOf,
} from './writers.ts';

// Resolves paths that lead through directories of other accounts, without letting these accounts choose the file.
// docs/decisions/0014-paths-that-other-accounts-can-change.md has the rule and the reasons.

/** As on Linux. */
const MAX_LINKS = 40;
/** Maximum number of directories that are kept open for one path. */
const MAX_OPEN = 128;
/** Opens a directory without the permission to read it. Linux only; Node.js lacks the constant. */
const O_PATH = 0o10000000;
const DESCRIPTORS = '/proc/self/fd';
const hasDescriptorPaths = process.platform === 'linux' && existsSync(DESCRIPTORS);
/** See {@link WalkOptions.isShared}. By path. */
const sharedDirectories = new BurstCache<Directory>();

/** The directory entry that a path resolves to. It is valid only during the call of {@link withEntry}. */
export interface DirectoryEntry {
  /** Absolute, without links. */
  readonly path: string;
  /**
   * The path to pass to system calls; it may go through /proc/self/fd. Its last component may become a link at any
   * time, so that must not be followed.
   */
  readonly handle: string;
  readonly directory: Directory;
  /** Undefined if there is no such file. */
  readonly stats: Stats | undefined;
  /** The symbolic links that resolve to this entry. */
  readonly links: readonly Link[];
}

interface Link {
  readonly path: string;
  readonly writers: readonly Writer[];
}

export interface WalkOptions {
  /** Whether a link in the last component is followed. */
  readonly follow: boolean;
  /** The directory that counts as `/`, such as the root directory of a process in a container. */
  readonly root?: string;
  /**
   * Directories that no other account can replace are examined once for all calls with this option that are made
   * together: see {@link BurstCache}. For calls that change nothing.
   */
  readonly isShared?: boolean;
  /** Creates missing directories with this mode, and reports the parent of each. */
  readonly create?: { readonly mode: number; readonly onCreate: (parent: string) => void };
}

/**
 * Resolves a path and calls `use`, which must be synchronous. For a path that ends in `/.`, the entry's handle refers
 * to the resolved directory itself.
 *
 * A symbolic link is followed only if no other account could have placed or renamed it, or if that account owns its
 * target; otherwise this fails with `config`. Other failures are system errors. ENOENT has the missing directory as
 * `path`.
 */
export function withEntry<T>(path: string, options: WalkOptions, use: (entry: DirectoryEntry) => T): T {
  const opened = new Map<number, string>();
  try {
    return use(walk(path, options, opened));
  } catch (error) {
    if (error instanceof Error)
      error.message = error.message.replace(
        /\/proc\/self\/fd\/(\d+)/g,
        (handle, descriptor: string) => opened.get(Number(descriptor)) ?? handle,
      );
    throw error;
  } finally {
    for (const descriptor of opened.keys()) closeSync(descriptor);
  }
}

export interface OpenFile {
  /** The descriptor, which the caller has to close. */
  readonly file: number;
  readonly stats: Stats;
  /** Whether another account could have put the file there, because it may write to its directory. */
  readonly isExposed: boolean;
  /** See {@link mayBePlanted}. */
  readonly mayBePlanted: boolean;
}

/**
 * Opens an existing regular file, with the ownership check that {@link withEntry} makes for symbolic links. That check
 * also applies to a file with several hard links. Fails with ENOENT if there is none, with EISDIR for another type of
 * file, and with ELOOP for a link that isn't to be followed.
 */
export function openFile(path: string, flags: number, options: WalkOptions = { follow: true }): OpenFile {
  return withEntry(path, options, (entry) => {
    if (entry.stats === undefined) throw missing(path);
    if (entry.stats.isSymbolicLink()) throw systemError('ELOOP', `a symbolic link: ${path}`);
    // Merely opening a device may have effects.
    if (!entry.stats.isFile()) throw systemError('EISDIR', `not a regular file: ${path}`);
    // It may be a pipe by now, and opening that would wait for a writer.
    return openEntry(entry, flags | constants.O_NONBLOCK | constants.O_NOCTTY);
  });
}

/**
 * Calls `use` with a path that keeps referring to the Unix socket at `path`, which is resolved with the checks of
 * {@link openFile}. Needs /proc.
 */
export async function withSocket<T>(
  path: string,
  root: string,
  use: (handle: string, stats: Stats) => Promise<T>,
): Promise<T> {
  const { file, stats } = withEntry(path, { follow: true, root }, (entry) => openEntry(entry, O_PATH));
  const handle = `${DESCRIPTORS}/${file}`;
  try {
    return await use(handle, stats);
  } catch (error) {
    if (error instanceof Error) error.message = error.message.replace(handle, () => path);
    throw error;
  } finally {
    closeSync(file);
  }
}

/**
 * Renames a file, without following a link in the last component of either path. Fails with `config` if another account
 * could exchange it, and so bring a file of its own into a directory that it can't write to.
 */
export function renameFile(from: string, to: string): void {
  withEntry(from, { follow: false }, (source) => {
    // The usual case, in which the directory needn't be resolved twice.
    if (dirname(from) === dirname(to)) {
      renameSync(source.handle, `${source.directory.handle}/${basename(to)}`);
      return;
    }
    withEntry(to, { follow: false }, (target) => {
      if (source.directory.path !== target.directory.path) {
        const allowed = writersOf(target.directory);
        const writer = writersOf(source.directory, source.stats).find(
          (candidate) => !isAmong(candidate, allowed),
        );
        if (writer !== undefined)
          throw unsafePathError(
            `${source.path} isn't moved to ${target.path}, because ${describeWriter(writer)} could exchange it on the way: stage it elsewhere, or ${restrictionAdvice(writer)}`,
          );
      }
      renameSync(source.handle, target.handle);
    });
  });
}

/**
 * Opens an entry and repeats the ownership checks on the open file, since the entry may have been replaced meanwhile.
 */
function openEntry(entry: DirectoryEntry, flags: number): OpenFile {
  if (entry.stats === undefined) throw missing(entry.path);
  checkHardLinks(entry, entry.stats);
  const file = unlessReplaced(entry.path, () => openSync(entry.handle, flags | constants.O_NOFOLLOW));
  try {
    const stats = fstatSync(file);
    if ((stats.mode ^ entry.stats.mode) & constants.S_IFMT) throw replaced(entry.path);
    checkLinks(entry.links, entry.path, stats);
    checkHardLinks(entry, stats);
    const writers = writersOf(entry.directory, stats);
    // A hard link that was removed right after it was opened doesn't show in the number of links.
    const isSuspect = stats.nlink > 0 && nonOwnerWriter(stats, writers) !== undefined;
    if (isSuspect && hasDescriptorPaths && readlinkSync(`${DESCRIPTORS}/${file}`).endsWith(' (deleted)'))
      throw replaced(entry.path);
    return { file, stats, isExposed: writers.length > 0, mayBePlanted: mayBePlanted(entry.directory, stats) };
  } catch (error) {
    closeSync(file);
    throw error;
  }
}

/** Resolves a path one component at a time. Adds the directories that it opens to `opened`, with their paths. */
function walk(fullPath: string, options: WalkOptions, opened: Map<number, string>): DirectoryEntry {
  const { follow, create, root: top = '' } = options;
  const shared = options.isShared === true && top === '' ? sharedDirectories : undefined;
  const root: Directory = shared?.get('/') ?? {
    path: '/',
    handle: top,
    stats: lstatSync(`${top}/`),
    parent: undefined,
    writers: [],
  };
  shared?.set('/', root);
  // A link is queued after the components of its target, so that it is checked when the target has been reached.
  const steps: (string | Link)[] = namesIn(
    fullPath.startsWith('/') ? fullPath : `${process.cwd()}/${fullPath}`,
  );
  let directory = root;
  let followed = 0;
  for (let step = steps.shift(); step !== undefined; step = steps.shift()) {
    if (typeof step !== 'string') checkLinks([step], directory.path, directory.stats);
    else if (step === '..') directory = directory.parent ?? root;
    else if (step !== '.') {
      const path = directory === root ? `/${step}` : `${directory.path}/${step}`;
      const handle = `${directory.handle}/${step}`;
      const isLast = !steps.some(isName);
      const known = isLast ? undefined : shared?.get(path);
      if (known !== undefined) {
        directory = known;
        continue;
      }
      const stats = lstatSync(handle, { throwIfNoEntry: false });
      // An account that owns a directory could create the missing file itself.
      if (stats === undefined) checkLinks(steps.filter(isLink), directory.path, directory.stats);

      if (stats?.isSymbolicLink() === true && (follow || !isLast)) {
        if (++followed > MAX_LINKS) throw systemError('ELOOP', `too many links: ${fullPath}`);
        const target = unlessReplaced(path, () => readlinkSync(handle));
        const isVolume = directory.stats.uid === 0 && stats.uid === 0 && isVolumeLink(step, target);
        steps.unshift(...namesIn(target), { path, writers: isVolume ? [] : writersOf(directory, stats) });
        if (target.startsWith('/')) directory = root;
      } else if (isLast) {
        const links = steps.filter(isLink);
        if (stats !== undefined) checkLinks(links, path, stats);
        return { path, handle, directory, stats, links };
      } else if (stats !== undefined) {
        directory = enter(directory, { path, handle, stats }, opened);
        // An open directory is closed at the end of this call.
        if (directory.writers.length === 0 && directory.handle === path) shared?.set(path, directory);
      } else if (create !== undefined) {
        makeDirectory(handle, create.mode);
        create.onCreate(directory.path);
        directory = enter(directory, { path, handle, stats: lstatSync(handle) }, opened);
      } else {
        // Callers may create this directory, so `..` must not lead out of the one that was just checked.
        const below = steps.filter(isName).slice(0, -1);
        throw missing(below.includes('..') ? path : join(path, ...below));
      }
    }
  }
  const { path, handle, stats } = directory;
  return { path, handle: `${handle}/.`, directory, stats, links: [] };
}

/** A directory that no other account can rename is reached by its path; any other one is kept open. */
function enter(
  parent: Directory,
  { path, handle, stats }: Pick<Directory, 'path' | 'handle' | 'stats'>,
  opened: Map<number, string>,
): Directory {
  if (!stats.isDirectory()) throw systemError('ENOTDIR', `not a directory: ${path}`);
  const writers = writersOf(parent, stats);
  const [writer] = writers;
  // An automount point has no size, and shows its real owner only once it is entered.
  if (writer === undefined)
    return { path, handle, stats: stats.size === 0 ? lstatSync(`${handle}/.`) : stats, parent, writers };
  if (!hasDescriptorPaths) {
    if (process.geteuid?.() !== 0) return { path, handle, stats, parent, writers };
    throw unsafePathError(
      `${describeWriter(writer)} can replace the directory ${path}, and without /proc, root can't use it safely: mount /proc, or ${restrictionAdvice(writer)}`,
    );
  }
  if (opened.size === MAX_OPEN)
    throw systemError('ENAMETOOLONG', `too many directories on the way to ${path}`);
  const flags = O_PATH | constants.O_DIRECTORY | constants.O_NOFOLLOW;
  const descriptor = unlessReplaced(path, () => openSync(handle, flags));
  opened.set(descriptor, path);
  const real = fstatSync(descriptor);
  return {
    path,
    handle: `${DESCRIPTORS}/${descriptor}`,
    stats: real,
    parent,
    writers: writersOf(parent, real),
  };
}

function makeDirectory(handle: string, mode: number): void {
  try {
    mkdirSync(handle, mode);
  } catch (error) {
    if (systemCode(error) !== 'EEXIST') throw error;
  }
}

/**
 * Kubernetes makes the directory of a ConfigMap or Secret writable for everybody. Its links are `NAME -> ..data/NAME`
 * and `..data -> ..TIMESTAMP`: they stay inside, and their targets show that they weren't renamed.
 */
function isVolumeLink(name: string, target: string): boolean {
  return name === '..data' ? /^\.\.[^/]+$/.test(target) : target === `..data/${name}`;
}

function checkLinks(links: readonly Link[], target: string, stats: Stats): void {
  for (const { path, writers } of links) {
    const writer = nonOwnerWriter(stats, writers);
    if (writer !== undefined)
      throw unsafePathError(
        `the symbolic link ${path} isn't followed, because ${describeWriter(writer)} could have put it there and doesn't own ${target}: remove the link, use the real path instead, or recreate it as root and ${restrictionAdvice(writer)}`,
      );
  }
}

function checkHardLinks({ path, directory }: DirectoryEntry, stats: Stats): void {
  const writer = isHardLinked(stats) ? nonOwnerWriter(stats, writersOf(directory, stats)) : undefined;
  if (writer !== undefined)
    throw unsafePathError(
      `the hard link ${path} isn't used, because ${describeWriter(writer)} could have put it there and doesn't own the file: remove it, replace it with a copy, or ${restrictionAdvice(writer)}`,
    );
}

/** Finds an account among the writers that doesn't own the file. */
function nonOwnerWriter({ uid }: Stats, writers: readonly Writer[]): Writer | undefined {
  return writers.findLast((writer) => writer.type !== 'user' || writer.uid !== uid);
}

function restrictionAdvice({ directory }: Writer): string {
  return `let no other account write to ${directory}`;
}

/** Makes a call that fails with one of these codes only if the entry has changed its type since it was examined. */
function unlessReplaced<T>(path: string, call: () => T): T {
  try {
    return call();
  } catch (error) {
    throw ['ELOOP', 'ENOTDIR', 'EINVAL', 'ENXIO'].includes(systemCode(error) ?? '') ? replaced(path) : error;
  }
}

function replaced(path: string): ConfetdError {
  return unsafePathError(
    `${path} was replaced while it was being opened: stop the process that keeps replacing it`,
  );
}

/** Other accounts choose the targets of their links, which must not add lines to a log. */
function unsafePathError(message: string): ConfetdError {
  return new ConfetdError('config', printableLine(message));
}

function missing(path: string): Error {
  return Object.assign(systemError('ENOENT', `no such file or directory: ${path}`), { path });
}

function namesIn(path: string): string[] {
  return path.split('/').filter((name) => name !== '');
}

function isName(step: string | Link): step is string {
  return typeof step === 'string';
}

function isLink(step: string | Link): step is Link {
  return typeof step !== 'string';
}
