import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const SOURCE = join(import.meta.dirname, 'faulty-disk.c');

/** Whether a C compiler is installed, which {@link FaultyDisk} needs. */
export const hasCompiler = spawnSync('cc', ['-fsyntax-only', SOURCE]).status === 0;

/**
 * With `quota`, writes that make a file longer fail with EDQUOT. The other failures are EIO. A `slow-sync` takes 8 ms
 * longer, however many overlap.
 */
export type DiskFault = 'quota' | 'failed-write' | 'failed-sync' | 'hanging-sync' | 'slow-sync';

/** What a process has done to a file. `offset` is the position of a write, or the length after a truncation. */
export interface DiskOperation {
  readonly kind: string;
  readonly path: string;
  readonly offset: number;
  readonly data: Buffer;
}

/** A directory in which the writes and syncs of a child process can fail, hang or be recorded, through LD_PRELOAD. */
export class FaultyDisk {
  readonly directory: string;
  /** The environment of a process that is to meet the faults. */
  readonly env: Readonly<Record<string, string>>;
  readonly #control: string;

  /** @param parent An empty directory. */
  constructor(parent: string) {
    this.directory = join(parent, 'disk');
    this.#control = join(parent, 'control');
    for (const path of [this.directory, this.#control]) mkdirSync(path);
    const library = join(parent, 'faulty-disk.so');
    execFileSync('cc', ['-shared', '-fPIC', '-o', library, SOURCE]);
    this.env = { LD_PRELOAD: library, FAULTY_DISK: this.directory, FAULTY_DISK_CONTROL: this.#control };
  }

  /** Gives a fault to the files whose paths match a shell pattern, in which `*` also matches slashes. */
  begin(fault: DiskFault, pattern = '*'): void {
    symlinkSync(pattern, join(this.#control, fault));
  }

  end(fault: DiskFault): void {
    rmSync(join(this.#control, fault));
  }

  /** Whether a process has met the fault. */
  wasMet(fault: DiskFault): boolean {
    return existsSync(join(this.#control, `${fault}.met`));
  }

  /** Begins to record each `write`, `truncate`, `sync`, `failed-sync`, `hanging-sync` and `remove`. */
  record(): void {
    writeFileSync(join(this.#control, 'trace'), '');
  }

  recorded(): DiskOperation[] {
    const trace = readFileSync(join(this.#control, 'trace'));
    const operations: DiskOperation[] = [];
    for (let at = 0; at < trace.length;) {
      const dataAt = trace.indexOf('\n', at) + 1;
      const [kind = '', offset, length, ...path] = trace.toString('utf8', at, dataAt - 1).split(' ');
      at = dataAt + Number(length);
      operations.push({
        kind,
        path: path.join(' '),
        offset: Number(offset),
        data: trace.subarray(dataAt, at),
      });
    }
    return operations;
  }
}
