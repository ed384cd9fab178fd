import { dirname } from 'node:path';
import { systemCode, systemError } from '../../../src/lib/errors.ts';
import type { Attributes, FileNow, RenderFiles } from '../../../src/render/disk/files.ts';
import type { Dice } from './dice.ts';
import type { Disk } from './disk.ts';
import type { Process } from './process.ts';
import type { World } from './world.ts';

export const HANG_TIMEOUT_MS = 10_000;
/** Longer than the backoff after a file operation has failed. */
export const MAX_RETRY_MS = 90_000;
/** Longer than the few system calls with which confetd looks at a file or a service. */
export const LOOK_MS = 150;

/** What is wrong with the file system at the moment. */
export class DiskFaults {
  /** The probability that an operation fails with EIO. */
  errorRate = 0;
  /** Directories in which nothing can be written. */
  readonly full = new Set<string>();
  /** Directories that hang, with the operations that take effect when they answer again. */
  readonly hanging = new Map<string, (() => void)[]>();
  /** The number of operations that have failed so far. */
  count = 0;
  lastAtMs = Number.NEGATIVE_INFINITY;

  /** Whether a reload group may still have been unable to finish a change at that time, or since. */
  mayStall(atMs: number): boolean {
    return atMs <= this.lastAtMs + MAX_RETRY_MS;
  }

  endHang(directory: string): void {
    const late = this.hanging.get(directory) ?? [];
    this.hanging.delete(directory);
    for (const perform of late) perform();
  }

  heal(): void {
    this.errorRate = 0;
    this.full.clear();
    for (const directory of [...this.hanging.keys()]) this.endHang(directory);
  }
}

/** The file operations of one process. Each takes time and can fail, and the process can die before each effect. */
export class SimulatedFiles implements RenderFiles {
  readonly process: number;
  readonly isRoot = true;
  readonly #world: World;
  readonly #disk: Disk;
  readonly #process: Process;
  readonly #dice: Dice;

  constructor(world: World, process: Process) {
    this.#world = world;
    this.#disk = world.disk;
    this.#process = process;
    this.#dice = world.fork();
    this.process = process.id;
  }

  /** This file system has no attribute for the mark. */
  async isMarked(): Promise<boolean> {
    return false;
  }

  isRunning(process: number): boolean {
    return process === this.process;
  }

  resolve(path: string): Promise<string> {
    if (path === '/') return Promise.resolve(path);
    return this.#query('resolve', path, dirname(path), () => {
      if (!this.#disk.hasDirectory(dirname(path))) throw systemError('ENOENT', path);
      return path;
    });
  }

  read(path: string): Promise<FileNow | undefined> {
    return this.#query('read', path, dirname(path), () => this.#disk.read(path));
  }

  list(directory: string): Promise<readonly string[]> {
    return this.#query('list', directory, directory, () => this.#disk.list(directory));
  }

  canRename(from: string, to: string): Promise<boolean> {
    return this.#query('compare', from, to, () => true);
  }

  /** Like the real one, it fails only with a timeout. */
  version(path: string): Promise<string> {
    const version = () => String(this.#disk.inode(path)?.version ?? 'missing');
    return this.#query('stat', path, dirname(path), version).catch((error: unknown) => {
      if (systemCode(error) === 'ETIMEDOUT') throw error;
      return 'unknown';
    });
  }

  /** There are no other accounts. */
  async createCheckCopy(): Promise<undefined> {
    return undefined;
  }

  async create(path: string, attributes: Attributes, content: Buffer): Promise<void> {
    const inode = await this.#change('create', path, () => this.#disk.create(path, attributes, content));
    this.#process.created.add(path);
    try {
      await this.#change('sync', path, () => {
        inode.synced = content;
      });
    } catch (error) {
      this.#process.created.delete(path);
      if (!this.#world.diskFaults.hanging.has(dirname(path))) this.#disk.remove(path);
      throw error;
    }
  }

  async overwrite(path: string, _attributes: Attributes, content: Buffer): Promise<void> {
    const inode = await this.#change('overwrite', path, () => this.#disk.overwrite(path, content));
    const before = inode.synced;
    try {
      await this.#change('sync', path, () => {
        inode.synced = inode.content;
      });
    } catch (error) {
      // The previous content is only written back if possible.
      if (this.#disk.inode(path) === inode && this.#dice.chance(0.7))
        this.#disk.overwrite(path, before, 'fault');
      throw error;
    }
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#change('rename', to, () => this.#disk.rename(from, to));
    this.#process.created.delete(from);
  }

  remove(path: string): Promise<void> {
    this.#process.created.delete(path);
    return this.#change('remove', path, () => this.#disk.remove(path));
  }

  /** Simulated directories are never removed. */
  async removeIfEmpty(): Promise<boolean> {
    return false;
  }

  syncDirectory(directory: string): Promise<void> {
    return this.#change('sync', `${directory}/.`, () => this.#disk.syncDirectory(directory));
  }

  makeDirectory(directory: string): Promise<void> {
    return this.#change('mkdir', directory, () => this.#disk.makeDirectory(directory));
  }

  #query<T>(name: string, path: string, directory: string, perform: () => T): Promise<T> {
    return this.#process.call(`${name} ${path}`, async () => {
      this.#world.checks.rates.onOperation();
      await this.#process.delay();
      const error = this.#errorOf(name, directory);
      return error === undefined ? perform() : this.#fail(name, path, error);
    });
  }

  #change<T>(name: string, path: string, perform: () => T): Promise<T> {
    return this.#process.call(`${name} ${path}`, async () => {
      this.#world.checks.rates.onOperation();
      await this.#process.delay();
      const directory = dirname(path);
      const outcome = await this.#process.effect(() => {
        const error = this.#errorOf(name, directory);
        if (error === 'ETIMEDOUT') this.#performUnnoticed(name, path, perform);
        if (error !== undefined) return { error };
        this.#world.trace.add('disk', `${name} ${path}`);
        return { result: perform() };
      });
      return outcome.error === undefined ? outcome.result : this.#fail(name, path, outcome.error);
    });
  }

  /** The first operation that hangs in a directory takes effect now, when the directory answers again, or never. */
  #performUnnoticed(name: string, path: string, perform: () => unknown): void {
    const late = this.#world.diskFaults.hanging.get(dirname(path)) ?? [];
    if (late.length > 0) return;
    const attempt = (): void => {
      if (this.#process.clock.dead) return;
      this.#world.trace.add('disk', `${name} ${path} takes effect, although it times out`);
      this.#world.checks.files.onFailure();
      try {
        perform();
      } catch {
        // Nobody waits for the result.
      }
    };
    const when = this.#dice.pick(['now', 'late', 'never']);
    if (when === 'now') attempt();
    late.push(when === 'late' ? attempt : () => {});
  }

  #errorOf(name: string, directory: string): string | undefined {
    const { hanging, full, errorRate } = this.#world.diskFaults;
    if (hanging.has(directory)) return 'ETIMEDOUT';
    if (name === 'create' && full.has(directory)) return 'ENOSPC';
    return errorRate > 0 && this.#dice.chance(errorRate) ? 'EIO' : undefined;
  }

  async #fail(name: string, path: string, code: string): Promise<never> {
    this.#world.trace.add('disk', `${name} ${path}: ${code}`);
    const { diskFaults, clock } = this.#world;
    this.#world.checks.files.onFailure();
    this.#world.checks.rejections.onInput();
    diskFaults.count++;
    diskFaults.lastAtMs = clock.monotonicMs();
    if (name === 'read' || name === 'stat') this.#process.unreadable.add(dirname(path));
    // An unreadable list of pauses pauses everything.
    if (name === 'read' && path.endsWith('/pauses')) this.#world.checks.reloads.onPause(undefined);
    const file = this.#world.destinations.find(({ dest }) => dest === path);
    const isLook = file !== undefined && ['read', 'stat', 'resolve'].includes(name);
    if (isLook) this.#world.checks.reloads.onUnreadable(file);
    this.#world.count('failed file operations');
    if (code === 'ETIMEDOUT') {
      const hangMs = this.#dice.pick([0, HANG_TIMEOUT_MS]);
      if (isLook && hangMs > 0) file.hungAtMs = clock.monotonicMs();
      await this.#process.delay(hangMs);
    }
    throw systemError(code, `${name} '${path}'`);
  }
}
