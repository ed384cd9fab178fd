import { basename, dirname } from 'node:path';
import { systemError } from '../../../src/lib/errors.ts';
import type { Attributes, FileNow } from '../../../src/render/disk/files.ts';
import type { Dice } from './dice.ts';
import type { World } from './world.ts';

/** Who has changed a file. `fault`: a power loss, or a write that has failed. Either can undo or tear a change. */
export type Writer = 'confetd' | 'hand' | 'fault';

export interface Inode {
  readonly mode: number;
  content: Buffer;
  /** The content as of the last sync. */
  synced: Buffer;
  changedAtMs: number;
  /** Differs after each change. */
  version: number;
}

type Names = ReadonlyMap<string, Inode>;

/**
 * The host's file system. Content is durable after a sync of the file. Of the changes to a directory's names since its
 * last sync, a power loss keeps the first few, whatever it keeps in other directories.
 */
export class Disk {
  readonly #world: World;
  readonly #dice: Dice;
  /** The names of each directory: first as of its last sync, and then after each change. */
  readonly #directories = new Map<string, Names[]>();
  #versions = 0;

  constructor(world: World) {
    this.#world = world;
    this.#dice = world.fork();
  }

  get directories(): readonly string[] {
    return [...this.#directories.keys()];
  }

  hasDirectory(directory: string): boolean {
    return this.#directories.has(directory);
  }

  makeDirectory(directory: string): void {
    for (let path = directory; !this.hasDirectory(path); path = dirname(path))
      this.#directories.set(path, [new Map()]);
  }

  list(directory: string): readonly string[] {
    const files = this.#directories.get(directory)?.at(-1)?.keys() ?? [];
    const directories = this.directories.filter((path) => path !== '/' && dirname(path) === directory);
    return [...files, ...directories.map((path) => basename(path))];
  }

  inode(path: string): Inode | undefined {
    return this.#directories.get(dirname(path))?.at(-1)?.get(basename(path));
  }

  text(path: string): string | undefined {
    return this.inode(path)?.content.toString();
  }

  /** Whether a power loss would leave the file as it is. */
  isDurable(path: string): boolean {
    const inode = this.inode(path);
    const synced = this.#directories.get(dirname(path))?.[0]?.get(basename(path));
    return synced === inode && inode?.content === inode?.synced;
  }

  read(path: string): FileNow | undefined {
    const inode = this.inode(path);
    if (inode === undefined) return undefined;
    const { content, mode, changedAtMs } = inode;
    return { content: Buffer.from(content), mode, changedAtMs, modifiedAtMs: changedAtMs, uid: 0, gid: 0 };
  }

  /** Creates a file whose content isn't durable yet. */
  create(path: string, { mode }: Pick<Attributes, 'mode'>, content: Buffer): Inode {
    if (this.inode(path) !== undefined) throw systemError('EEXIST', path);
    const inode = { mode, content, synced: Buffer.alloc(0), ...this.#stamp() };
    this.#link([path, inode]);
    this.#world.onWrite(path, 'confetd');
    return inode;
  }

  /** Replaces the content of a file, not durably yet. */
  overwrite(path: string, content: Buffer, writer: Writer = 'confetd'): Inode {
    const inode = Object.assign(this.#existing(path), { content }, this.#stamp());
    this.#world.onWrite(path, writer);
    return inode;
  }

  rename(from: string, to: string): void {
    const inode = Object.assign(this.#existing(from), this.#stamp());
    this.#link([to, inode], [from, undefined]);
    this.#world.onWrite(to, 'confetd');
  }

  remove(path: string): void {
    if (this.inode(path) === undefined) return;
    this.#link([path, undefined]);
    this.#world.onWrite(path, 'confetd');
  }

  syncDirectory(directory: string): void {
    const history = this.#directories.get(directory);
    if (history === undefined) throw systemError('ENOENT', directory);
    history.splice(0, history.length - 1);
  }

  /** Writes or removes a file durably, as an editor does. */
  edit(path: string, text: string | undefined): void {
    const content = Buffer.from(text ?? '');
    const inode = { mode: 0o644, content, synced: content, ...this.#stamp() };
    this.#link([path, text === undefined ? undefined : inode]);
    this.syncDirectory(dirname(path));
    this.#world.onWrite(path, 'hand');
  }

  losePower(): void {
    for (const [directory, history] of this.#directories) {
      const names = this.#dice.pick([history[0], this.#dice.pick(history), history.at(-1)]) as Names;
      this.#directories.set(directory, [names]);
      for (const inode of names.values()) {
        const { content, synced } = inode;
        if (content === synced) continue;
        inode.synced = this.#dice.pick([synced, content, content.subarray(0, content.length >> 1)]);
        inode.content = inode.synced;
      }
    }
    for (const { dest } of this.#world.destinations) this.#world.onWrite(dest, 'fault');
  }

  #existing(path: string): Inode {
    const inode = this.inode(path);
    if (inode === undefined) throw systemError('ENOENT', path);
    return inode;
  }

  #stamp(): Pick<Inode, 'changedAtMs' | 'version'> {
    return { changedAtMs: this.#world.clock.wallMs(), version: ++this.#versions };
  }

  /** Sets or removes names, those of one directory atomically. */
  #link(...entries: readonly (readonly [path: string, inode: Inode | undefined])[]): void {
    const changed = new Map<string, Map<string, Inode>>();
    for (const [path, inode] of entries) {
      const directory = dirname(path);
      const history = this.#directories.get(directory);
      if (history === undefined) throw systemError('ENOENT', path);
      const names = changed.get(directory) ?? new Map(history.at(-1));
      if (!changed.has(directory)) history.push(names);
      changed.set(directory, names);
      if (inode === undefined) names.delete(basename(path));
      else names.set(basename(path), inode);
    }
  }
}
