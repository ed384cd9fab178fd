// Whether the paths in a configuration lead to the files whose instance confetd has only assumed.
import { basename, dirname, normalize } from 'node:path';
import { messageOf, SliceBudget } from '../../lib/index.ts';
import type { Syntax } from '../../lib/syntax/index.ts';
import type { OperatingSystem } from '../os/operating-system.ts';
import type { FileChange } from '../types.ts';
import type { FileRole, FileUses } from './driver.ts';

const VARIABLES = /\$(?:\{[^{}]*\}|\w+)/g;
const STEPS_PER_SLICE = 250;
const MAX_STEPS = 2_000_000;

type Deps = Pick<OperatingSystem, 'files' | 'clock'>;
type Verdicts = Required<Pick<FileUses, 'unused' | 'whyUncertain'>>;

export interface Reference {
  /** Absolute, unless it begins with a variable. */
  readonly path: string;
  /** If the path is a directory: whether the service reads its entries, or everything below it. */
  readonly covers?: 'entries' | 'tree' | undefined;
  /** The role of the files that a leading variable can stand for. By default, any. */
  readonly role?: string | undefined;
  /** How HAProxy reads the file. */
  readonly syntax?: Syntax | undefined;
}

export interface References {
  readonly references: readonly Reference[];
  /** Says why, if the service may read further files. */
  readonly doubt: string | undefined;
}

/** A file that is removed needs none. */
export function needsReference({ isInstanceAssumed, after }: FileChange): boolean {
  return isInstanceAssumed === true && after !== undefined;
}

/** Adds the files that no reference leads to: as unused, or as uncertain if there is any doubt. Never rejects. */
export async function withUnreferenced(
  { unused = new Set(), whyUncertain = new Map() }: FileUses,
  files: readonly FileRole[],
  read: () => Promise<References>,
  os: Deps,
): Promise<Verdicts> {
  const open = files.filter(({ dest }) => !unused.has(dest) && !whyUncertain.has(dest));
  if (open.length === 0) return { unused, whyUncertain };
  const search = new Search(open, os);
  const doubt = await read()
    .then((found) => search.follow(found))
    .catch(messageOf);
  const dests = [...search.remaining.keys()];
  if (doubt === undefined) return { whyUncertain, unused: new Set([...unused, ...dests]) };
  const detail = `it isn't known whether this instance uses the file, because ${doubt}. Set the service's config`;
  return {
    unused,
    whyUncertain: new Map([...whyUncertain, ...dests.map((dest) => [dest, detail] as const)]),
  };
}

/** The destinations that {@link withUnreferenced} would add. */
export async function findUnreferenced(
  files: readonly FileRole[],
  read: () => Promise<References>,
  os: Deps,
): Promise<readonly string[]> {
  const { unused, whyUncertain } = await withUnreferenced({}, files, read, os);
  return [...unused, ...whyUncertain.keys()];
}

/** The paths that a name in a configuration may stand for, if it is relative to one of the directories. */
export function possiblePaths(name: string, directories: readonly string[]): readonly string[] {
  return /^[/$]/.test(name) ? [name] : [...new Set(directories)].map((directory) => `${directory}/${name}`);
}

/** Compares the IDs of files and directories, because links and mounts give them several paths. */
class Search {
  /** The roles of the destinations that nothing has led to yet. */
  readonly remaining: Map<string, string | undefined>;
  readonly #os: Deps;
  readonly #budget = new SliceBudget(STEPS_PER_SLICE);
  readonly #ids = new Map<string, string>();
  /** By the ID of a file or directory, the destinations at or below it, each with the rest of its path. */
  readonly #below = new Map<string, { dest: string; rest: string }[]>();
  #steps = 0;
  #doubt: string | undefined;

  constructor(files: readonly FileRole[], os: Deps) {
    this.remaining = new Map(files.map(({ dest, role }) => [dest, role]));
    this.#os = os;
  }

  /** Returns why the remaining files may be used nevertheless. */
  async follow({ references, doubt }: References): Promise<string | undefined> {
    for (const { path } of references) this.remaining.delete(path);
    for (const dest of this.remaining.keys()) await this.#index(dest);
    const seen = new Set<string>();
    for (const reference of references) {
      if (this.remaining.size === 0) break;
      await this.#step();
      const key = JSON.stringify(reference);
      if (!seen.has(key)) await this.#follow(reference);
      seen.add(key);
    }
    return doubt ?? this.#doubt;
  }

  async #index(dest: string): Promise<void> {
    for (let path = dest, last = ''; path !== last; last = path, path = dirname(path)) {
      const id = await this.#identify(path);
      this.#below.getOrInsert(id, []).push({ dest, rest: dest.slice(path.length).replace(/^\//, '') });
    }
  }

  async #follow({ path, covers, role }: Reference): Promise<void> {
    const [start = '', ...parts] = path.split(VARIABLES);
    const end = parts.at(-1);
    if (end === undefined) {
      await this.#reach(
        path,
        (rest) => rest === '' || covers === 'tree' || (covers === 'entries' && !rest.includes('/')),
      );
      if (covers !== undefined) await this.#reachLinks(path, () => true);
      return;
    }
    // A variable may stand for any text, so only what precedes the first one and follows the last one counts.
    const directory = start.slice(0, start.lastIndexOf('/') + 1);
    const matches = (rest: string): boolean =>
      rest.startsWith(start.slice(directory.length)) &&
      (`/${rest}`.endsWith(end) || (covers !== undefined && `/${rest}`.includes(end)));
    const hasRole = (dest: string): boolean =>
      start !== '' || role === undefined || this.remaining.get(dest) === role;
    await this.#reach(directory || '/', (rest, dest) => matches(rest) && hasRole(dest));
    if (directory !== '') await this.#reachLinks(directory, matches);
  }

  async #reach(path: string, matches: (rest: string, dest: string) => boolean): Promise<void> {
    for (const { dest, rest } of this.#below.get(await this.#identify(path)) ?? []) {
      await this.#step();
      if (matches(rest, dest)) this.remaining.delete(dest);
    }
  }

  /** An entry of a directory may be a link to a destination elsewhere. */
  async #reachLinks(directory: string, matches: (name: string) => boolean): Promise<void> {
    if (this.remaining.size === 0) return;
    const names = await this.#os.files.list(directory).catch((error) => this.#giveUp(directory, error));
    for (const name of names ?? [])
      if (this.remaining.size > 0 && matches(name))
        await this.#reach(`${directory}/${name}`, (rest) => rest === '');
  }

  /** A file that doesn't exist yet is identified by its directory and its name. */
  async #identify(path: string): Promise<string> {
    await this.#step();
    const parent = dirname(path);
    const id =
      this.#ids.get(path) ??
      (await this.#os.files.status(path).catch((error) => this.#giveUp(path, error)))?.id ??
      (parent === path ? path : normalize(`${await this.#identify(parent)}/${basename(path)}`));
    this.#ids.set(path, id);
    return id;
  }

  #giveUp(path: string, error: unknown): undefined {
    this.#doubt ??= `confetd can't examine ${path}: ${messageOf(error)}`;
  }

  async #step(): Promise<void> {
    if (++this.#steps > MAX_STEPS) throw new Error('the configuration is too large');
    if (this.#budget.consume(1)) await this.#os.clock.yield();
  }
}
