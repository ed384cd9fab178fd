import { closeSync, constants, type Dirent, fstatSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { completeFiles, readdir, realpath, stat } from '../../lib/fs/index.ts';
import { defer, isBackup, messageOf, systemCode, VOLUME_LINK } from '../../lib/index.ts';
import { type ConfigProblem, fileProblem } from './problem.ts';

/** Limits for a directory tree; files beyond them are skipped, with a problem. */
const MAX_FILES = 10_000;
const MAX_DEPTH = 32;
const MAX_FILE_BYTES = 1 << 20;

export const TOML_EXTENSION = /\.toml$/i;

/** The paths are sorted, and relative to the directory. */
interface Listing {
  readonly files: readonly string[];
  /** The other files, except hidden ones. */
  readonly skipped: readonly string[];
  readonly problems: readonly ConfigProblem[];
}

/**
 * Returns the sorted paths of the `.toml` files under a directory, relative to it. Symbolic links are followed, but
 * each directory is visited once. Hidden directories are skipped, such as `..data` of a Kubernetes volume, whose files
 * also appear as links under their own names, and so are `.#NAME` and `._NAME`, which editors and macOS create.
 * @throws A Node.js system error if the directory itself can't be read.
 */
export async function findTomlFiles(directory: string): Promise<Listing> {
  const { files, skipped, problems } = await findFiles(directory, (path) => TOML_EXTENSION.test(path));
  // What a file defines is named after it, without the extension. Of equal names, that in lower case is the last.
  const nameOf = (path: string): string => path.replace(TOML_EXTENSION, '');
  const byName = new Map(files.map((path) => [nameOf(path), path]));
  const isUsed = (path: string): boolean => byName.get(nameOf(path)) === path;
  const conflicts = files
    .filter((path) => !isUsed(path))
    .map((path) =>
      fileProblem(
        join(directory, path),
        `has the same name as ${byName.get(nameOf(path))}: rename one of them`,
      ),
    );
  return { files: files.filter(isUsed), skipped, problems: [...problems, ...conflicts] };
}

/** Like {@link findTomlFiles}, for all files. Hidden ones count, such as `.env.hbs`, but not what editors leave behind. */
export function listFiles(directory: string): Promise<Listing> {
  return findFiles(directory, (path) => !/(?:\.sw[op]|\.DS_Store)$/.test(path), /^\.[^.#_]/);
}

/** Like {@link findTomlFiles}, for the files whose paths pass a test, except backups. Of hidden files, only those count whose names match. */
export async function findFiles(
  directory: string,
  isWanted: (path: string) => boolean,
  hiddenFiles = /^\.[^.#_].*\.toml$/i,
): Promise<Listing> {
  const files: string[] = [];
  const skipped: string[] = [];
  const problems: ConfigProblem[] = [];
  const problem = (path: string, message: string) => problems.push(fileProblem(path, message));
  const visited = new Set([await realpath(directory)]);
  const pending = [{ path: '', depth: 0, isInVolume: false }];
  for (let current = pending.pop(); current !== undefined; current = pending.pop()) {
    const currentPath = join(directory, current.path);
    let entries: readonly Dirent[];
    try {
      entries = await readdir(currentPath, { withFileTypes: true });
    } catch (error) {
      if (current.path === '') throw error;
      problem(currentPath, `the directory can't be read: ${messageOf(error)}`);
      continue;
    }
    const names = new Set(entries.map(({ name }) => name));
    const isInVolume = current.isInVolume || names.has(VOLUME_LINK);
    for (const entry of entries) {
      if (entry.name.startsWith('.') && (entry.isDirectory() || !hiddenFiles.test(entry.name))) continue;
      const path = join(current.path, entry.name);
      let isDirectory = entry.isDirectory();
      if (entry.isSymbolicLink() || isDirectory) {
        // A dangling link counts as a file, so that reading it reports the error.
        const real = await realpath(join(directory, path)).catch(() => undefined);
        isDirectory = real !== undefined && (isDirectory || (await stat(real)).isDirectory());
        if (isDirectory && (real === undefined || visited.has(real))) continue;
        if (isDirectory && real !== undefined) visited.add(real);
      }
      if (isDirectory) {
        if (current.depth < MAX_DEPTH) pending.push({ path, depth: current.depth + 1, isInVolume });
        else problem(join(directory, path), `nested deeper than ${MAX_DEPTH} directories: move it up`);
      } else if (isWanted(path) && (isInVolume || !isBackup(entry.name, names))) {
        files.push(path);
      } else {
        skipped.push(path);
      }
    }
    if (files.length > MAX_FILES) {
      problem(directory, `contains more than ${MAX_FILES} files: only those read first are used`);
      return { files: files.slice(0, MAX_FILES).sort(), skipped: skipped.sort(), problems };
    }
  }
  return { files: files.sort(), skipped: skipped.sort(), problems };
}

/** Returns the bytes of a configuration file once it is complete, or the reason why it can't be read. */
export function readConfigFile(path: string): Promise<Buffer | string> {
  return completeFiles.read(path, async () => readCurrentBytes(path, MAX_FILE_BYTES)).catch(messageOf);
}

/**
 * Like {@link readConfigFile}, even if the file is being written. Synchronous, because four trips through the thread
 * pool would take longer than parsing the file.
 */
export function readCurrentBytes(path: string, maxBytes: number): Buffer | string {
  try {
    // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
    const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    using _ = defer(() => closeSync(file));
    const stats = fstatSync(file);
    if (!stats.isFile()) return 'not a regular file: remove it from this directory';
    if (stats.size > maxBytes) return `longer than the maximum of ${maxBytes} bytes`;
    return readFileSync(file);
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return 'no such file, or a link to a file that does not exist';
    if (systemCode(error) === 'EACCES') return 'no permission to read it: change its mode or its owner';
    return `can't be read: ${messageOf(error)}`;
  }
}
