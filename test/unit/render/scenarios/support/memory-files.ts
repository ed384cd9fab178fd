import { basename, dirname } from 'node:path';
import type { Attributes, FileNow, RenderFiles } from '../../../../../src/render/disk/files.ts';

interface Inode {
  isMarked?: boolean;
  content: Uint8Array;
  mode: number;
  uid: number;
  gid: number;
  changedAtMs: number;
  acl?: string | undefined;
  /** Differs between two files, even if they have the same content. */
  number: number;
}

let inodes = 0;

/** What survives: everything (the process was killed), or only synced names, by directory (the power failed). */
export type Survivors = 'all' | ((directory: string) => boolean);

/**
 * A file system in memory that can stop dead before any step. A step that is reached after that never ends, as for a
 * process that is gone.
 */
export class MemoryFiles implements RenderFiles {
  readonly #directories = new Set<string>(['/']);
  #names = new Map<string, Inode>();
  /** Names as of the last sync of their directory. */
  readonly #durable = new Map<string, Inode>();
  /** The names that have changed since, by directory. */
  readonly #unsynced = new Map<string, Set<string>>();
  /** Links to files. */
  readonly links = new Map<string, string>();
  /** As after a restart in a container: the same number each time. */
  readonly process = 1;
  readonly isRoot = true;
  /** Directories on other file systems. */
  readonly mounts = new Set<string>();
  /** Other processes that run. */
  readonly running = new Set<number>();
  /** The time that changed files get. */
  wallMs = (): number => 0;
  /** Steps so far. */
  steps = 0;
  /** The step that isn't reached. */
  crashAt = Number.POSITIVE_INFINITY;
  /** Resolves when that happens. */
  crashed: Promise<void>;
  #onCrash = (): void => {};
  /** Thrown in place of a step, if it answers an error. */
  fail: (step: string, path: string) => Error | undefined = () => undefined;
  /** Every content that a path was ever seen with by others. */
  readonly seen = new Map<string, Set<string>>();

  constructor(directories: readonly string[]) {
    for (const directory of directories) this.#directories.add(directory);
    this.crashed = new Promise((resolve) => {
      this.#onCrash = resolve;
    });
  }

  async isMarked(path: string): Promise<boolean> {
    return this.#names.get(path)?.isMarked === true;
  }

  isRunning(process: number): boolean {
    return this.running.has(process);
  }

  put(path: string, content: string, mode = 0o644, changedAtMs = this.wallMs(), number = ++inodes): void {
    const inode = { content: Buffer.from(content), mode, uid: 0, gid: 0, changedAtMs, number };
    this.#names.set(path, inode);
    this.#durable.set(path, inode);
  }

  text(path: string): string | undefined {
    return textOf(this.#names.get(path)?.content);
  }

  mode(path: string): number | undefined {
    return this.#names.get(path)?.mode;
  }

  acl(path: string): string | undefined {
    return this.#names.get(path)?.acl;
  }

  setAcl(path: string, acl: string): void {
    const inode = this.#names.get(path);
    if (inode !== undefined) inode.acl = acl;
  }

  /** Another one after the file was replaced. */
  inode(path: string): object | undefined {
    return this.#names.get(path);
  }

  paths(directory: string): string[] {
    return [...this.#names.keys()].filter((path) => dirname(path) === directory).sort();
  }

  /** The files in the state directory, except for the host's position in its store. */
  stateOfFiles(): string[] {
    return this.paths('/state').filter((path) => path !== '/state/source.json');
  }

  makeDirectoryNow(directory: string): void {
    this.#directories.add(directory);
  }

  /** The file system that the next start finds. */
  reboot(survivors: Survivors): MemoryFiles {
    const next = new MemoryFiles([...this.#directories]);
    const keep = (names: ReadonlyMap<string, Inode>, directory: string): void => {
      for (const [path, inode] of names) {
        if (dirname(path) !== directory) continue;
        next.put(path, textOf(inode.content) ?? '', inode.mode, inode.changedAtMs, inode.number);
        const copy = next.#names.get(path);
        if (copy !== undefined && inode.isMarked === true) copy.isMarked = true;
      }
    };
    for (const directory of this.#directories) {
      keep(survivors === 'all' || survivors(directory) ? this.#names : this.#durable, directory);
    }
    return next;
  }

  /** One step of this world, also for what isn't a file: commands. */
  async step(name: string, path: string): Promise<void> {
    await Promise.resolve();
    if (this.steps >= this.crashAt) {
      this.#onCrash();
      await new Promise(() => {});
    }
    this.steps++;
    const error = this.fail(name, path);
    if (error !== undefined) throw error;
  }

  async resolve(path: string): Promise<string> {
    const real = this.links.get(path) ?? path;
    if (!this.#directories.has(dirname(real))) throw systemError('ENOENT', dirname(real));
    return real;
  }

  async read(path: string): Promise<FileNow | undefined> {
    await this.step('read', path);
    const inode = this.#names.get(path);
    return inode === undefined
      ? undefined
      : { ...inode, content: Buffer.from(inode.content), modifiedAtMs: inode.changedAtMs };
  }

  /** There are no other accounts. */
  async createCheckCopy(): Promise<undefined> {
    return undefined;
  }

  async canRename(from: string, to: string): Promise<boolean> {
    if (!this.#directories.has(from)) throw systemError('ENOENT', from);
    return !this.mounts.has(from) && !this.mounts.has(to);
  }

  async create(path: string, attributes: Attributes, content: Buffer, like?: string): Promise<void> {
    await this.step('create', path);
    if (!this.#directories.has(dirname(path))) throw systemError('ENOENT', path);
    if (this.#names.has(path)) throw systemError('EEXIST', path);
    const inode: Inode = {
      content: Buffer.alloc(0),
      mode: attributes.mode,
      uid: attributes.uid ?? 0,
      gid: attributes.gid ?? 0,
      changedAtMs: this.wallMs(),
      number: ++inodes,
      acl: like === undefined ? undefined : this.#names.get(like)?.acl,
      ...((attributes.isMarked ?? this.#names.get(like ?? '')?.isMarked) && { isMarked: true }),
    };
    this.#bind(path, inode);
    try {
      await this.step('write half', path);
      inode.content = content.subarray(0, content.length >> 1);
      await this.step('write', path);
      inode.content = content;
      await this.step('sync', path);
    } catch (error) {
      // As the contract of `create` is: what failed leaves nothing.
      this.#bind(path, undefined);
      throw error;
    }
  }

  async overwrite(path: string, attributes: Attributes, content: Buffer): Promise<void> {
    await this.step('overwrite', path);
    const inode = this.#names.get(path);
    if (inode === undefined) throw systemError('ENOENT', path);
    inode.content = content;
    inode.mode = attributes.mode;
    inode.changedAtMs = this.wallMs();
    this.#saw(path);
  }

  async rename(from: string, to: string): Promise<void> {
    await this.step('rename', to);
    const inode = this.#names.get(from);
    if (inode === undefined) throw systemError('ENOENT', from);
    this.#bind(from, undefined);
    this.#bind(to, inode);
    this.#saw(to);
  }

  async syncDirectory(directory: string): Promise<void> {
    await this.step('sync directory', directory);
    for (const path of this.#unsynced.get(directory) ?? [])
      setOrDelete(this.#durable, path, this.#names.get(path));
    this.#unsynced.delete(directory);
  }

  #bind(path: string, inode: Inode | undefined): void {
    setOrDelete(this.#names, path, inode);
    const directory = dirname(path);
    this.#unsynced.set(directory, (this.#unsynced.get(directory) ?? new Set<string>()).add(path));
  }

  async remove(path: string): Promise<void> {
    await this.step('remove', path);
    this.#bind(path, undefined);
  }

  async removeIfEmpty(directory: string): Promise<boolean> {
    const isUsed = [...this.#names.keys(), ...this.#directories].some((path) => dirname(path) === directory);
    return !isUsed && this.#directories.delete(directory);
  }

  async list(directory: string): Promise<readonly string[]> {
    return this.paths(directory).map((path) => basename(path));
  }

  async version(path: string): Promise<string> {
    const real = this.links.get(path) ?? path;
    const inode = this.#names.get(real);
    if (this.#directories.has(real)) return 'directory';
    return inode === undefined ? 'missing' : `${inode.number} ${this.text(real)}`;
  }

  async makeDirectory(directory: string): Promise<void> {
    for (let at = directory; at !== '/'; at = dirname(at)) this.#directories.add(at);
  }

  #saw(path: string): void {
    const seen = this.seen.get(path) ?? new Set();
    seen.add(this.text(path) ?? '');
    this.seen.set(path, seen);
  }
}

function textOf(content: Uint8Array | undefined): string | undefined {
  return content === undefined ? undefined : Buffer.from(content).toString();
}

export function systemError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code, path });
}

function setOrDelete(names: Map<string, Inode>, path: string, inode: Inode | undefined): void {
  if (inode === undefined) names.delete(path);
  else names.set(path, inode);
}

/** Yields values for `MemoryFiles.fail` that fail the first read of a file, then the second, until a round has no such read. */
export function* eachReadFailing(file: string): Generator<MemoryFiles['fail']> {
  let reads = 1;
  for (let failing = 1; failing <= reads; failing++) {
    reads = 0;
    yield (step, path) =>
      step === 'read' && path === file && ++reads === failing ? systemError('EIO', path) : undefined;
  }
}
