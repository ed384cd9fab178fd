import { assert } from '../../src/lib/assert.ts';
import { type Clock, sleep } from '../../src/lib/io/clock.ts';
import type { Disk, DiskFile, OpenMode } from '../../src/lib/io/disk.ts';
import type { Prng } from '../../src/store/raft/prng.ts';
import { type Change, DirectoryNode, FileNode, type Node } from './inode.ts';

const STREAM_BYTES = 4096;

/** The process that uses the disk. */
export interface DiskProcess {
  /** Delivers a result, but not while the process is paused. */
  enter(task: () => void): void;
  /** Blocks the process's event loop for `ms`. */
  block(ms: number): void;
}

const NEVER_PAUSED: DiskProcess = { enter: (task) => task(), block() {} };

/**
 * A disk in memory that guarantees exactly what POSIX does; the rest is decided by a seed. One object is one process's
 * view: {@link crashProcess} and {@link losePower} end it (its promises never settle, and its calls have no effect) and
 * return the next process's view. Paths are absolute, every directory except the root must be created, and files can
 * only be renamed within a directory.
 */
export class SimDisk implements Disk {
  readonly #storage: Storage;
  readonly #process: DiskProcess;
  #dead = false;

  /** With a clock, every operation takes up to `maxLatencyMs` (default 1) of its time; without one, a microtask. */
  constructor(
    source: Prng | Storage,
    options: { clock?: Clock; maxLatencyMs?: number; process?: DiskProcess | undefined } = {},
  ) {
    this.#storage =
      source instanceof Storage ? source : new Storage(source, options.clock, options.maxLatencyMs ?? 1);
    this.#process = options.process ?? NEVER_PAUSED;
  }

  /** Number of counted operations so far, over all processes. */
  get steps(): number {
    return this.#storage.steps;
  }

  /** Decides for each step from now on whether it fails. Also applies to later processes. */
  failWhen(fault: FaultInjector | undefined): void {
    this.#storage.fault = fault;
  }

  /** Limits the total size of the files. A write beyond it fails with ENOSPC after writing what fits. */
  setCapacity(bytes: number): void {
    this.#storage.capacity = bytes;
  }

  /** Current total size of the files in bytes. */
  get used(): number {
    return this.#storage.used;
  }

  /** From now on every operation takes up to `ms`. */
  setMaxLatency(ms: number): void {
    this.#storage.maxLatencyMs = ms;
  }

  /**
   * Crashes this process at the step with that number, which may or may not have taken effect. Resolves when this has
   * happened; {@link crashProcess} or {@link losePower} then define how the process ended.
   */
  crashAtStep(step: number): Promise<void> {
    return new Promise((resolve) => {
      this.#storage.crash = { step, onCrash: resolve };
    });
  }

  /**
   * Simulates kill -9: everything that it wrote is kept, synced or not. Results for the next process are
   * delivered through `process`.
   */
  crashProcess(process?: DiskProcess): SimDisk {
    this.#dead = true;
    this.#storage.crash = undefined;
    this.#storage.root.reread();
    return new SimDisk(this.#storage, { process });
  }

  /** Simulates a power loss: each unsynced change is independently kept, lost or torn. */
  losePower(process?: DiskProcess): SimDisk {
    this.#storage.root.losePower(this.#storage.prng);
    return this.crashProcess(process);
  }

  list(directory: string): Promise<string[]> {
    return this.#run(undefined, directory, () => [...this.#storage.directory(directory).names.keys()].sort());
  }

  exists(path: string): Promise<boolean> {
    return this.#run(undefined, path, () => this.#storage.find(path) !== undefined);
  }

  makeDirectory(path: string): Promise<void> {
    return this.#run('makeDirectory', path, () => {
      let directory = this.#storage.root;
      for (const name of splitPath(path)) {
        let next = directory.names.get(name);
        if (next === undefined) {
          next = new DirectoryNode();
          directory.add(name, next);
        }
        if (next.kind === 'file') throw systemError('ENOTDIR', path);
        directory = next;
      }
    });
  }

  open(path: string, mode: OpenMode): Promise<DiskFile> {
    return this.#run(mode === 'create' ? 'create' : undefined, path, () => {
      const { directory, name } = this.#storage.locate(path);
      const found = directory.names.get(name);
      if (mode === 'create') {
        if (found !== undefined) throw systemError('EEXIST', path);
        const node = new FileNode();
        directory.add(name, node);
        return this.#file(path, node, mode);
      }
      if (found === undefined) throw systemError('ENOENT', path);
      if (found.kind === 'directory') throw systemError('EISDIR', path);
      return this.#file(path, found, mode);
    });
  }

  async *stream(path: string): AsyncGenerator<Buffer, void, undefined> {
    const file = await this.open(path, 'read');
    const buffer = Buffer.alloc(STREAM_BYTES);
    try {
      for (let at = 0, read = buffer; read.length === buffer.length; at += read.length) {
        read = buffer.subarray(0, (await file.read(at, buffer.length)).copy(buffer));
        yield read;
      }
    } finally {
      await file.close();
    }
  }

  rename(from: string, to: string): Promise<void> {
    return this.#run('rename', from, () => {
      const source = this.#storage.locate(from);
      const target = this.#storage.locate(to);
      assert(
        source.directory === target.directory,
        `not simulated: a rename from one directory to another (${from}, ${to})`,
      );
      const node = source.directory.names.get(source.name);
      if (node === undefined) throw systemError('ENOENT', from);
      const replaced = target.directory.names.get(target.name);
      if (replaced?.kind === 'directory' && replaced.names.size > 0) throw systemError('ENOTEMPTY', to);
      if (replaced !== node) source.directory.move(target.name, node);
    });
  }

  remove(path: string): Promise<void> {
    return this.#run('remove', path, () => {
      const found = this.#storage.find(path);
      if (found === undefined) return;
      const { directory, name } = this.#storage.locate(path);
      directory.remove(name, found);
    });
  }

  syncDirectory(directory: string): Promise<void> {
    const found = this.#dead ? undefined : this.#storage.find(directory);
    const mark = found?.mark ?? 0;
    return this.#run(
      'syncDirectory',
      directory,
      () => this.#storage.directory(directory),
      (node) => node.syncTo(mark),
    ).then(() => undefined);
  }

  #file(path: string, node: FileNode, mode: OpenMode): DiskFile {
    let open = true;
    const writable = mode !== 'read';
    const handle = <T>(act: () => T, writes = false) => {
      return () => {
        if (!open || (writes && !writable)) throw systemError('EBADF', path);
        return act();
      };
    };
    const writeBlocking = (position: number, data: Buffer): void => {
      const copy = Buffer.from(data);
      const change = this.#runNow(
        'write',
        path,
        handle(() => this.#write(path, node, position, copy), true),
      );
      this.#runNow(
        'sync',
        path,
        handle(() => undefined),
        () => node.makeDurable(change),
        () => node.discard(change),
      );
    };
    return {
      ...(mode === 'durable' ? { writeBlocking } : {}),
      size: () =>
        this.#run(
          undefined,
          path,
          handle(() => node.size),
        ),
      read: (position, length) =>
        this.#run(
          undefined,
          path,
          handle(() => node.read(position, length)),
        ),
      write: (position, data) => {
        const copy = Buffer.from(data);
        const check = () => assert(copy.equals(data), `${path}: the bytes changed while they were written`);
        const written = this.#run(
          'write',
          path,
          handle(() => this.#write(path, node, position, copy), true),
        );
        if (mode !== 'durable') return written.then(check);
        return written
          .then((change) =>
            this.#run(
              'sync',
              path,
              handle(() => undefined),
              () => node.makeDurable(change),
              () => node.discard(change),
            ),
          )
          .then(check);
      },
      truncate: (length) =>
        this.#run(
          'truncate',
          path,
          handle(() => node.truncate(length), true),
        ),
      sync: () => {
        const { mark } = node;
        return this.#run(
          'sync',
          path,
          handle(() => undefined),
          () => node.syncTo(mark),
          () => node.discardTo(mark),
        );
      },
      close: () =>
        this.#run(
          undefined,
          path,
          handle(() => {
            open = false;
          }),
        ),
    };
  }

  #write(path: string, node: FileNode, position: number, data: Buffer): Change {
    const grows = Math.max(position + data.length - node.size, 0);
    const { capacity } = this.#storage;
    const available =
      capacity === Number.POSITIVE_INFINITY ? grows : Math.max(capacity - this.#storage.used, 0);
    if (grows <= available) {
      return node.write(position, data);
    }
    const fits = data.length - (grows - available);
    if (fits > 0) node.write(position, data.subarray(0, fits));
    throw systemError('ENOSPC', path);
  }

  /**
   * Runs one operation: `act` when it is called, `finish` after its duration, or `fail` if a fault replaces it.
   * Promises of a process that has ended never settle.
   */
  #run<T>(
    operation: DiskOperation | undefined,
    path: string,
    act: () => T,
    finish: (result: T) => void = () => {},
    fail: () => void = () => {},
  ): Promise<T> {
    const storage = this.#storage;
    return new Promise<T>((resolve, reject) => {
      if (this.#dead) return;
      let outcome: { readonly result: T } | { readonly error: unknown };
      try {
        if (operation !== undefined && this.#count(operation, path, act, finish, fail)) return;
        outcome = { result: act() };
      } catch (error) {
        outcome = { error };
      }
      void storage.delay().then(() => {
        if (this.#dead) return;
        if ('error' in outcome) {
          const { error } = outcome;
          this.#process.enter(() => reject(error as Error));
          return;
        }
        const { result } = outcome;
        finish(result);
        this.#process.enter(() => resolve(result));
      });
    });
  }

  /** Like {@link #run}, but blocking. Throws if the process has crashed, so that its code doesn't continue. */
  #runNow<T>(
    operation: DiskOperation,
    path: string,
    act: () => T,
    finish: (result: T) => void = () => {},
    fail: () => void = () => {},
  ): T {
    if (this.#dead || this.#count(operation, path, act, finish, fail)) throw systemError('EIO', path);
    const result = act();
    this.#process.block(this.#storage.randomLatencyMs());
    finish(result);
    return result;
  }

  /** Counts a step. Returns true if the process ended at it. Throws the error if a fault makes it fail. */
  #count<T>(
    operation: DiskOperation,
    path: string,
    act: () => T,
    finish: (result: T) => void,
    fail: () => void,
  ): boolean {
    const storage = this.#storage;
    const step = { number: ++storage.steps, operation, path };
    if (storage.crash?.step === step.number) {
      this.#dead = true;
      const { onCrash } = storage.crash;
      try {
        if (storage.prng.chance(0.5)) finish(act());
      } finally {
        onCrash();
      }
      return true;
    }
    const code = storage.fault?.(step);
    if (code !== undefined) {
      fail();
      throw systemError(code, path);
    }
    return false;
  }
}

/** The operations that count for faults and crashes: those that change the disk or make data durable. */
export type DiskOperation =
  'create' | 'write' | 'truncate' | 'sync' | 'rename' | 'remove' | 'makeDirectory' | 'syncDirectory';

/** An operation that is about to be executed. */
export interface DiskStep {
  /** Counts from 1, over all processes of the machine. */
  readonly number: number;
  readonly operation: DiskOperation;
  readonly path: string;
}

/** Returns a system error with which the step fails, or undefined to let it succeed. */
export type FaultInjector = (step: DiskStep) => string | undefined;

/** The part of a disk that outlives processes: the files and the configured faults. */
class Storage {
  readonly root = new DirectoryNode();
  readonly prng: Prng;
  readonly clock: Clock | undefined;
  maxLatencyMs: number;
  fault: FaultInjector | undefined;
  capacity = Number.POSITIVE_INFINITY;
  steps = 0;
  crash: { readonly step: number; readonly onCrash: () => void } | undefined;

  constructor(prng: Prng, clock: Clock | undefined, maxLatencyMs: number) {
    this.prng = prng;
    this.clock = clock;
    this.maxLatencyMs = maxLatencyMs;
  }

  /** Waits for the duration of an operation; without a clock, for a microtask. */
  delay(): Promise<void> {
    return this.clock === undefined ? Promise.resolve() : sleep(this.clock, this.randomLatencyMs());
  }

  /** The duration of an operation. */
  randomLatencyMs(): number {
    return this.clock === undefined ? 0 : this.prng.float() * this.maxLatencyMs;
  }

  /** Total size of all files in bytes. */
  get used(): number {
    const bytes = (node: Node): number =>
      node.kind === 'file'
        ? node.size
        : [...node.names.values()].reduce((sum, child) => sum + bytes(child), 0);
    return bytes(this.root);
  }

  find(path: string): Node | undefined {
    let node: Node = this.root;
    for (const name of splitPath(path)) {
      const next: Node | undefined = node.kind === 'directory' ? node.names.get(name) : undefined;
      if (next === undefined) return undefined;
      node = next;
    }
    return node;
  }

  directory(path: string): DirectoryNode {
    const node = this.find(path);
    if (node === undefined) throw systemError('ENOENT', path);
    if (node.kind === 'file') throw systemError('ENOTDIR', path);
    return node;
  }

  locate(path: string): { directory: DirectoryNode; name: string } {
    const parts = splitPath(path);
    const name = parts.pop();
    assert(name !== undefined, 'the root has no name');
    return { directory: this.directory(`/${parts.join('/')}`), name };
  }
}

function splitPath(path: string): string[] {
  assert(path.startsWith('/'), `a path of this disk is absolute: ${path}`);
  return path.split('/').filter((part) => part !== '');
}

function systemError(code: string, path: string): NodeJS.ErrnoException {
  const error: NodeJS.ErrnoException = new Error(`${code}: '${path}'`);
  error.code = code;
  error.path = path;
  return error;
}
