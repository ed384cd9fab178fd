import { existsSync } from 'node:fs';
import { chmod, chown, mkdir, readdir, rmdir, symlink, unlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { realPaths } from '../../../lib/fs/index.ts';
import { isWithin } from '../../../lib/index.ts';
import type { CommandSpec } from '../../../lib/subprocess/index.ts';
import { PID_OR_LOG } from './types.ts';

/** Maximum number of entries of a directory that are linked next to the copies. */
const MAX_NEIGHBORS = 4_096;
/** The owner's group may create files, but not exchange those of the owner. */
const SHARED_WITH_GROUP = 0o1770;
const PATH = /(?<![\w./-])\/[\w@%+./*-]+/g;

/** The absolute paths and globs in a text. */
export function pathsIn(text: string): readonly string[] {
  return text.match(PATH) ?? [];
}

/**
 * Copies of files, each at its path below a temporary directory, next to links to its neighbors on the host, so that
 * relative includes work. Where a file names another one, by its path or by a glob, its copy names the other copy. PID
 * files and logs, which a check opens for writing, are moved into the tree too.
 */
export class CopyTree {
  readonly root: string;
  /** The content for each path; undefined for a file that the tree must lack. */
  readonly #files: ReadonlyMap<string, Buffer | undefined>;
  /** The directories of the host whose entries the tree has. */
  readonly #mirrored: Set<string>;
  /** All of its directories, by their paths on the host. */
  readonly #created = new Set(['/']);
  readonly #gid: number | undefined;

  /** `root` is an empty directory. `gid` is the group of the commands, if they run as another account. */
  constructor(root: string, files: ReadonlyMap<string, Buffer | undefined>, gid: number | undefined) {
    this.root = root;
    this.#files = files;
    this.#gid = gid;
    this.#mirrored = new Set([...files.keys()].map(dirname));
  }

  async write(): Promise<void> {
    const texts = [...this.#files].flatMap(([path, content]) =>
      content === undefined ? [] : { path, text: content.toString('latin1') },
    );
    for (const directory of this.#mirrored) await this.#makeDirectory(directory);
    // A directory between two others can't be a link, so it needs links to its entries too. Parents come first.
    for (const directory of this.#created)
      if (this.#mirrored.has(dirname(directory))) this.#mirrored.add(directory);
    for (const { path, text } of texts)
      for (const named of pathsIn(text)) {
        const directory = dirname(named);
        if (named.includes('..') || !existsSync(directory)) continue;
        // Such a directory may have links to the files, as nginx's sites-enabled does.
        const isIncluded = named.includes('*') && isWithin(dirname(path), directory);
        if (isIncluded) this.#mirrored.add(directory);
        if (isIncluded || PID_OR_LOG.test(named)) await this.#makeDirectory(directory);
      }
    for (const { path, text } of texts) {
      const relocated = text.replace(PATH, (named) => (this.#has(named) ? this.root + named : named));
      await writeFile(this.root + path, relocated, { encoding: 'latin1', flag: 'wx' });
      await chmod(this.root + path, 0o644);
    }
    for (const directory of this.#mirrored) await this.#linkNeighbors(directory);
    // Last, so that no other account can interfere with the writes.
    if (this.#gid !== undefined)
      for (const directory of this.#created) await this.#share(directory, this.#gid);
  }

  /** Makes a command name the copies, and their directories. */
  relocate(command: CommandSpec): CommandSpec {
    const inWord = (word: string): string => {
      const named = [...this.#files.keys(), ...this.#mirrored].filter((path) => word.includes(path));
      if (named.length === 0) return word;
      const literals = named.map((path) => RegExp.escape(path));
      const pattern = new RegExp(`(?<![\\w./-])(?:${literals.join('|')})(?![\\w./-])`, 'g');
      return word.replace(pattern, (path) => this.root + path);
    };
    return typeof command === 'string' ? inWord(command) : command.map(inWord);
  }

  /**
   * Removes the tree, without entering a directory that a command has created: its account could exchange that for a
   * link meanwhile. That account has to remove those first.
   */
  async remove(): Promise<void> {
    const ignore = () => undefined;
    for (const directory of [...this.#created].reverse()) {
      const path = this.root + directory;
      for (const name of await readdir(path).catch(() => [])) await unlink(join(path, name)).catch(ignore);
      await rmdir(path).catch(ignore);
    }
  }

  #has(path: string): boolean {
    if (this.#files.has(path)) return true;
    if (PID_OR_LOG.test(path) && this.#created.has(dirname(path))) return true;
    return path.includes('*') && this.#mirrored.has(dirname(path));
  }

  async #makeDirectory(directory: string): Promise<void> {
    if (this.#created.has(directory)) return;
    await this.#makeDirectory(dirname(directory));
    await mkdir(this.root + directory, { recursive: true });
    this.#created.add(directory);
  }

  async #linkNeighbors(directory: string): Promise<void> {
    const present = new Set(await readdir(this.root + directory));
    const neighbors = [...new Set((await readdir(directory).catch(() => [])).slice(0, MAX_NEIGHBORS))]
      .filter((name) => !present.has(name) && !PID_OR_LOG.test(name))
      .map((name) => join(directory, name))
      .filter((path) => !this.#files.has(path));
    for (const [path, real] of await realPaths(neighbors))
      await symlink(this.#files.has(real) ? this.root + real : path, this.root + path);
  }

  async #share(directory: string, gid: number): Promise<void> {
    await chown(this.root + directory, 0, gid);
    await chmod(this.root + directory, SHARED_WITH_GROUP);
  }
}
