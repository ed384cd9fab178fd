import { execFileSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The repository's root. */
export const root = fileURLToPath(new URL('..', import.meta.url));

/** A program with its first arguments. */
export type Command = readonly [string, ...string[]];

/** A way to run confetd. */
export interface Distribution {
  readonly name: 'executable' | 'npm package';
  readonly confetd: Command;
  readonly confetctl: Command;
  /** The Node.js that it runs on, or has been built from. */
  readonly node: string;
}

/** For profiling: Node.js doesn't accept all its flags in NODE_OPTIONS, which would also apply to the benchmark. */
export const NODE_FLAGS = process.env.BENCH_NODE_FLAGS?.split(' ') ?? [];

export const npmPackage: Distribution = {
  name: 'npm package',
  confetd: [process.execPath, ...NODE_FLAGS, join(root, 'bin/confetd.cjs')],
  confetctl: [process.execPath, join(root, 'bin/confetctl.cjs')],
  node: process.execPath,
};

function executableAt(path: string): Distribution {
  const node = join(root, `packaging/runtime/node_modules/node-linux-${process.arch}/bin/node`);
  return { name: 'executable', confetd: [path], confetctl: [path, 'ctl'], node };
}

/** The distribution that is measured. Only {@link selectExecutable} changes it, before the first measurement. */
export let selected = process.env.TEST_EXECUTABLE
  ? executableAt(resolve(process.env.TEST_EXECUTABLE))
  : npmPackage;

/** Builds the executable and selects it, unless TEST_EXECUTABLE names one. */
export function selectExecutable(): void {
  if (selected.name === 'executable') return;
  execFileSync('npm', ['run', '--silent', 'executable'], { cwd: root, stdio: 'inherit' });
  selected = executableAt(join(root, 'out/confetd'));
}

/** Asks the program itself, because an executable may have been built from another checkout. */
export function versionsOf({ confetd: [program, ...args] }: Distribution): { confetd: string; node: string } {
  const output = execFileSync(program, [...args, '--version'], { encoding: 'utf8' });
  const [confetd, node] = output.match(/\d+\.\d+\.[\w.-]+/g) ?? [];
  if (confetd === undefined || node === undefined)
    throw new Error(`${program} isn't confetd: it printed ${output}`);
  return { confetd, node };
}

/** For example `0.1.0 (executable on Node.js 26.15.1)`. */
export function describeDistribution(distribution: Distribution): string {
  const { confetd, node } = versionsOf(distribution);
  return `${confetd} (${distribution.name} on Node.js ${node})`;
}
