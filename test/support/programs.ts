// The command lines of confetd and confetctl. They run the npm package, or the executable if TEST_EXECUTABLE names one:
// a file `confetd`, with a link `confetctl` beside it, that every account can run.
import { execFileSync } from 'node:child_process';
import { dirname, join, resolve } from 'node:path';

export type CommandLine = readonly [program: string, ...args: string[]];

const BIN = resolve(import.meta.dirname, '../../bin');
export const EXECUTABLE = process.env.TEST_EXECUTABLE && resolve(process.env.TEST_EXECUTABLE);

/** The Node.js that runs the npm package: the one that TEST_NPM_NODE names, or else the one that runs the tests. */
export const NPM_NODE = process.env.TEST_NPM_NODE || process.execPath;
/** The PATH with which `npm`, `npx` and `#!/usr/bin/env node` start {@link NPM_NODE}. */
export const NPM_PATH = `${dirname(NPM_NODE)}:${process.env.PATH}`;

/** For tests that need Node.js itself: the executable ignores NODE_OPTIONS, for example. */
export const NPM_CONFETD: CommandLine = [NPM_NODE, join(BIN, 'confetd.cjs')];
export const NPM_CONFETCTL: CommandLine = [NPM_NODE, join(BIN, 'confetctl.cjs')];

export const CONFETD: CommandLine = EXECUTABLE ? [EXECUTABLE] : NPM_CONFETD;
export const CONFETCTL: CommandLine = EXECUTABLE ? [join(dirname(EXECUTABLE), 'confetctl')] : NPM_CONFETCTL;

/** The command line as text for a shell. */
export const inShell = (command: CommandLine): string => command.map((word) => `'${word}'`).join(' ');

/** The file that a link to the program points to. */
export const fileOf = (command: CommandLine): string => command.at(-1) ?? '';

/** Whether this confetd warns that its HTTP/2 library can be crashed. The executable has a current one. */
export function hasOldNghttp2([program]: CommandLine): boolean {
  if (program === EXECUTABLE) return false;
  const version = execFileSync(program, ['-p', 'process.versions.nghttp2'], { encoding: 'utf8' }).trim();
  return version.localeCompare('1.68.1', 'en', { numeric: true }) < 0;
}

/** Whether {@link CONFETD} can trust the host's CAs. The npm package needs Node.js 22.15 for that. */
export function readsHostCas(): boolean {
  if (EXECUTABLE) return true;
  return (
    execFileSync(NPM_NODE, ['-p', 'typeof tls.getCACertificates'], { encoding: 'utf8' }) === 'function\n'
  );
}
