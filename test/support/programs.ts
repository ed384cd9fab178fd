// The command lines of confetd and confetctl. They run the npm package, or the executable if TEST_EXECUTABLE names one:
// a file `confetd`, with a link `confetctl` beside it, that every account can run.
import { dirname, join, resolve } from 'node:path';

export type CommandLine = readonly [program: string, ...args: string[]];

const BIN = resolve(import.meta.dirname, '../../bin');
export const EXECUTABLE = process.env.TEST_EXECUTABLE && resolve(process.env.TEST_EXECUTABLE);

/** The PATH with which `npm`, `npx` and `#!/usr/bin/env node` start the Node.js that runs the tests. */
export const NPM_PATH = `${dirname(process.execPath)}:${process.env.PATH}`;

/** For tests that need Node.js itself: the executable ignores NODE_OPTIONS, for example. */
export const NPM_CONFETD: CommandLine = [process.execPath, join(BIN, 'confetd.cjs')];
export const NPM_CONFETCTL: CommandLine = [process.execPath, join(BIN, 'confetctl.cjs')];

export const CONFETD: CommandLine = EXECUTABLE ? [EXECUTABLE] : NPM_CONFETD;
export const CONFETCTL: CommandLine = EXECUTABLE ? [join(dirname(EXECUTABLE), 'confetctl')] : NPM_CONFETCTL;

/** The command line as text for a shell. */
export const inShell = (command: CommandLine): string => command.map((word) => `'${word}'`).join(' ');

/** The file that a link to the program points to. */
export const fileOf = (command: CommandLine): string => command.at(-1) ?? '';
