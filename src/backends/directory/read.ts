import { closeSync, constants, opendirSync, readlinkSync, type Stats, statSync } from 'node:fs';
import {
  completeFiles,
  isUnfinishedFileError,
  mayBePlanted,
  openFile,
  readToEnd,
  withEntry,
} from '../../lib/fs/index.ts';
import { defer, isBackup, messageOf, VOLUME_LINK } from '../../lib/index.ts';
import { byteText } from '../../lib/text/index.ts';

const MAX_ENTRIES = 10_000;
const MAX_DEPTH = 32;
const MAX_FILE_BYTES = 16 << 20;
const MAX_TOTAL_BYTES = 64 << 20;
/** How often a volume is read if Kubernetes replaces it each time. */
const MAX_ATTEMPTS = 5;

export interface ReadOptions {
  /** Whether a key is needed, or a key below it may be. Other files aren't opened. */
  readonly isWanted: (key: string) => boolean;
  /** Called before a directory is listed, with a path that refers to it during the call, and a test for the names that are read. */
  readonly onDirectory: (handle: string, isRead: (name: string) => boolean) => void;
  /** Called before a file or a directory below the root is read. */
  readonly onEntry?: (path: string, stats: Stats) => void;
  /** Gets the key of each file whose own mode keeps other accounts from reading it. */
  readonly onPrivate?: (key: string) => void;
  /** If set, gets the path of each skipped backup, and no file is opened. */
  readonly onBackup?: (path: string) => void;
  readonly signal: AbortSignal;
}

type Pairs = readonly (readonly [key: string, value: string])[];

/**
 * Reads each file below `root` as a key. Other accounts may be able to write there, so every path is resolved by the
 * rules of safe-path.ts. Rejects with a message for users.
 */
export async function readDirectory(
  root: string,
  options: ReadOptions,
): Promise<ReadonlyMap<string, string>> {
  return new Map(await new DirectoryReader(options).read(root, '', 0, false));
}

/** The paths of the backups that {@link readDirectory} skips. */
export async function listDirectoryBackups(root: string): Promise<readonly string[]> {
  const backups: string[] = [];
  await readDirectory(root, {
    isWanted: () => true,
    onDirectory() {},
    onBackup: (path) => backups.push(path),
    signal: new AbortController().signal,
  });
  return backups.sort();
}

class DirectoryReader {
  readonly #options: ReadOptions;
  #entries = 0;
  #bytes = 0;

  constructor(options: ReadOptions) {
    this.#options = options;
  }

  /** Hidden files and backups are skipped, except in a volume, where a key may be `.dockerconfigjson`. */
  async read(path: string, key: string, depth: number, isInVolume: boolean): Promise<Pairs> {
    if (depth > MAX_DEPTH) throw pathError(path, `nested deeper than ${MAX_DEPTH} directories`);
    const isRead = (name: string): boolean =>
      (isInVolume || !name.startsWith('.')) && this.#options.isWanted(`${key}/${name}`);
    const names = new Set(this.#list(path, isRead));
    if (names.has(VOLUME_LINK)) return await this.#readVolume(path, key, depth);
    const pairs: Pairs[] = [];
    for (const name of names) {
      if (!isRead(name)) continue;
      const [entry, entryKey] = [`${path}/${name}`, `${key}/${name}`];
      this.#options.signal.throwIfAborted();
      // A backup isn't inspected, because that of a link may lead nowhere.
      if (
        !isInVolume &&
        isBackup(name, names) &&
        !statSync(entry, { throwIfNoEntry: false })?.isDirectory()
      ) {
        this.#options.onBackup?.(entry);
        continue;
      }
      const stats = inspect(entry);
      if (stats?.isDirectory() || stats?.isFile()) this.#options.onEntry?.(entry, stats);
      if (stats?.isFile() && (stats.mode & constants.S_IROTH) === 0) this.#options.onPrivate?.(entryKey);
      if (stats?.isDirectory()) pairs.push(await this.read(entry, entryKey, depth + 1, isInVolume));
      // Sockets, pipes and devices have no content.
      else if (stats?.isFile() && this.#options.onBackup === undefined)
        pairs.push([[entryKey, await this.#readFile(entry)]]);
    }
    return pairs.flat();
  }

  /** Kubernetes switches the link and then removes the old directory, so a read counts only if the link has stayed. */
  async #readVolume(path: string, key: string, depth: number): Promise<Pairs> {
    const link = `${path}/${VOLUME_LINK}`;
    const version = (): string => withEntry(link, { follow: false }, ({ handle }) => readlinkSync(handle));
    const [entries, bytes] = [this.#entries, this.#bytes];
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      [this.#entries, this.#bytes] = [entries, bytes];
      const before = version();
      try {
        const stats = inspect(link);
        if (stats !== undefined) this.#options.onEntry?.(link, stats);
        const pairs = await this.read(link, key, depth + 1, true);
        if (version() === before) return pairs;
      } catch (error) {
        if (version() === before) throw error;
      }
    }
    throw pathError(link, `switched ${MAX_ATTEMPTS} times while its files were being read`);
  }

  #list(path: string, isRead: (name: string) => boolean): readonly string[] {
    return withEntry(`${path}/.`, { follow: true }, ({ handle }) => {
      this.#options.onDirectory(handle, isRead);
      using directory = opendirSync(handle);
      const names: string[] = [];
      for (let entry = directory.readSync(); entry !== null; entry = directory.readSync()) {
        if (++this.#entries > MAX_ENTRIES)
          throw new Error(`more than ${MAX_ENTRIES} files and directories: name a smaller directory`);
        names.push(entry.name);
      }
      return names;
    });
  }

  async #readFile(path: string): Promise<string> {
    const open = (): number => openFile(path, constants.O_RDONLY).file;
    const content = await completeFiles
      .read(path, () => this.#readBytes(path), open)
      .catch((error: unknown) => {
        throw isUnfinishedFileError(error) ? pathError(path, messageOf(error)) : error;
      });
    this.#bytes += content.length;
    if (this.#bytes > MAX_TOTAL_BYTES)
      throw new Error(`the files have more than ${MAX_TOTAL_BYTES >> 20} MiB`);
    return byteText(content);
  }

  async #readBytes(path: string): Promise<Buffer> {
    const { file, stats, mayBePlanted: isPlanted } = openFile(path, constants.O_RDONLY);
    using _ = defer(() => closeSync(file));
    if (isPlanted) throw plantedError(path);
    if (stats.size > MAX_FILE_BYTES) throw pathError(path, `larger than ${MAX_FILE_BYTES >> 20} MiB`);
    return await readToEnd(file, MAX_FILE_BYTES, this.#options.signal);
  }
}

/** Returns the stats of what a path leads to; undefined if the entry was removed after it was listed. */
function inspect(path: string): Stats | undefined {
  const exists = withEntry(path, { follow: false }, ({ directory, stats }) => {
    if (stats !== undefined && mayBePlanted(directory, stats)) throw plantedError(path);
    return stats !== undefined;
  });
  if (!exists) return undefined;
  const stats = withEntry(path, { follow: true }, (entry) => entry.stats);
  if (stats === undefined) throw pathError(path, 'no such file, or a link to a file that does not exist');
  return stats;
}

function plantedError(path: string): Error {
  return pathError(path, 'belongs to another account, in a directory that everybody can write to: remove it');
}

function pathError(path: string, message: string): Error {
  return new Error(`${path}: ${message}`);
}
