import { assert } from '../../src/lib/assert.js';
import { type Clock, sleep } from '../../src/lib/io/clock.js';
import type { Prng } from '../../src/lib/prng.js';
import { DirectoryNode, type Node } from './inode.js';

/** The operations that count for faults and crashes: those that change the disk or make data durable. */
export type DiskOperation =
  | 'create'
  | 'write'
  | 'truncate'
  | 'sync'
  | 'rename'
  | 'remove'
  | 'makeDirectory'
  | 'syncDirectory';

/** An operation that is about to be executed. */
export interface DiskStep {
  /** Counts from 1, over all processes of the machine. */
  readonly number: number;
  readonly operation: DiskOperation;
  readonly path: string;
}

/** Returns a system error with which the step fails, or undefined to let it succeed. */
export type Fault = (step: DiskStep) => string | undefined;

/** What outlives processes: the files, and the configured faults. */
export class Storage {
  readonly root = new DirectoryNode();
  readonly prng: Prng;
  readonly clock: Clock | undefined;
  maxLatencyMs: number;
  fault: Fault | undefined;
  capacity = Number.POSITIVE_INFINITY;
  steps = 0;
  crash: { readonly step: number; readonly happened: () => void } | undefined;

  constructor(prng: Prng, clock: Clock | undefined, maxLatencyMs: number) {
    this.prng = prng;
    this.clock = clock;
    this.maxLatencyMs = maxLatencyMs;
  }

  /** Waits for the duration of an operation; without a clock, for a microtask. */
  delay(): Promise<void> {
    return this.clock === undefined ? Promise.resolve() : sleep(this.clock, this.drawLatencyMs());
  }

  /** The duration of an operation. */
  drawLatencyMs(): number {
    return this.clock === undefined ? 0 : this.prng.float() * this.maxLatencyMs;
  }

  /** Total size of all files in bytes. */
  get used(): number {
    const bytes = (node: Node): number =>
      node.kind === 'file' ? node.size : [...node.names.values()].reduce((sum, each) => sum + bytes(each), 0);
    return bytes(this.root);
  }

  find(path: string): Node | undefined {
    let node: Node = this.root;
    for (const name of partsOf(path)) {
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

  place(path: string): { directory: DirectoryNode; name: string } {
    const parts = partsOf(path);
    const name = parts.pop();
    assert(name !== undefined, 'the root has no name');
    return { directory: this.directory(`/${parts.join('/')}`), name };
  }
}

export function partsOf(path: string): string[] {
  assert(path.startsWith('/'), `a path of this disk is absolute: ${path}`);
  return path.split('/').filter((part) => part !== '');
}

export function systemError(code: string, path: string): NodeJS.ErrnoException {
  const error: NodeJS.ErrnoException = new Error(`${code}: '${path}'`);
  error.code = code;
  error.path = path;
  return error;
}
