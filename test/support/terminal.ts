import { existsSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import { Child, type ChildOptions } from './child.ts';

/** script(1) from util-linux, which every Debian system has. */
const SCRIPT = '/usr/bin/script';
export const hasTerminals = existsSync(SCRIPT);

export interface TerminalSize {
  readonly columns?: number;
  readonly rows?: number;
}

/**
 * Runs a /bin/sh command line on a new pseudo-terminal, which closes when the returned child exits. The child's
 * standard output is the PID of the shell (or of the program that it execs), followed by everything the terminal
 * showed.
 */
export function onTerminal(
  line: string,
  { columns = 200, rows = 50, ...options }: TerminalSize & ChildOptions = {},
): Child {
  const whole = `stty cols ${columns} rows ${rows}; echo "PID $$."; ${line}`;
  // The terminal has colors, whatever the one has on which the tests run.
  const env = { TERM: 'xterm', NO_COLOR: '', ...options.env };
  return new Child(SCRIPT, ['-qefc', whole, '/dev/null'], { ...options, env });
}

export async function pidOf(terminal: Child): Promise<number> {
  return Number(/\d+/.exec(await terminal.printed(/PID \d+\./))?.[0]);
}

const CLEAR = '\r\u001b[2K';

/** Returns the lines that remain on the screen after erasures, with their colors. */
export function remainingLines(output: string): string[] {
  return output.split(/\r?\n/).map((line) => line.split(CLEAR).at(-1) ?? '');
}

/** Returns the text that remains on the screen after erasures, without colors. */
export function remaining(output: string): string {
  return stripVTControlCharacters(remainingLines(output).join('\n'));
}
