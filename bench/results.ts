import { mkdir, open, readFile, writeFile } from 'node:fs/promises';
import { cpus, loadavg, totalmem } from 'node:os';
import { join } from 'node:path';
import { makeDirectory, removeDirectory } from './cleanup.ts';
import { root } from './distributions.ts';
import { median } from './report.ts';
import type { BenchResults } from './runner.ts';

export interface Machine {
  readonly at: string;
  readonly cpu: string;
  readonly cores: number;
  readonly memoryGiB: number;
  readonly kernel: string;
  /** Median time of a synced write, which is the lower bound for the latency of a put. */
  readonly fdatasyncMs: number;
  /** A busy machine makes all figures worse, and not all by the same factor. */
  readonly loadAverageBefore: readonly number[];
}

/** The saved results of one part of the benchmark. */
export interface Results extends BenchResults {
  readonly machine: Machine;
  /** Versions of the programs that were compared, by their names. */
  readonly versions: Readonly<Record<string, string>>;
}

/** Must be called before the load starts, which would affect the load average. */
export async function describeMachine(): Promise<Machine> {
  const kernel = (await readFile('/proc/version', 'utf8').catch(() => '')).split(' ').slice(0, 3).join(' ');
  return {
    at: new Date().toISOString(),
    cpu: cpus()[0]?.model ?? 'unknown',
    cores: cpus().length,
    memoryGiB: Math.round(totalmem() / 2 ** 30),
    kernel,
    fdatasyncMs: await fdatasyncMs(),
    loadAverageBefore: loadavg(),
  };
}

/** Writes the results to a new file in out/bench/, and returns its path. */
export async function save(part: string, results: Results): Promise<string> {
  const directory = join(root, 'out/bench');
  await mkdir(directory, { recursive: true });
  const stamp = results.machine.at.slice(0, 19).replaceAll(':', '');
  const path = join(directory, `${stamp}-${part}${results.quick ? '-quick' : ''}.json`);
  await writeFile(path, `${JSON.stringify(results, undefined, 2)}\n`);
  return path;
}

/** Median time in milliseconds to write and sync 512 bytes. */
async function fdatasyncMs(): Promise<number> {
  const directory = await makeDirectory('sync');
  const file = await open(join(directory, 'sync'), 'w');
  try {
    const block = Buffer.alloc(512);
    const times: number[] = [];
    for (let index = 0; index < 200; index++) {
      const began = performance.now();
      await file.write(block);
      await file.datasync();
      times.push(performance.now() - began);
    }
    return Number(median(times).toFixed(3));
  } finally {
    await file.close();
    await removeDirectory(directory);
  }
}
