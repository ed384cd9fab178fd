import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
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

/** What the parts of the benchmark run that measure only one distribution. */
export const selected = process.env.TEST_EXECUTABLE
  ? executableAt(resolve(process.env.TEST_EXECUTABLE))
  : npmPackage;

/** The executable that TEST_EXECUTABLE names, or else a new build. Throws if its Node.js isn't there to compare with. */
export function executable(): Distribution {
  const distribution = selected.name === 'executable' ? selected : buildExecutable();
  if (!existsSync(distribution.node))
    throw new Error('the executable’s Node.js is missing: run npm ci --prefix packaging/runtime');
  return distribution;
}

function buildExecutable(): Distribution {
  execFileSync('npm', ['run', '--silent', 'executable'], { cwd: root, stdio: 'inherit' });
  return executableAt(join(root, 'out/confetd'));
}
