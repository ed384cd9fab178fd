import { existsSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import { Child, type ChildOptions } from './child.js';

/** util-linux's, which every Debian has. */
const SCRIPT = '/usr/bin/script';
export const hasTerminals = existsSync(SCRIPT);

export interface TerminalSize {
  readonly columns?: number;
  readonly rows?: number;
}

/**
 * A line for /bin/sh on a terminal of its own. The child is the terminal: its end closes it. All that was shown is in its
 * standard output, after the process ID of the program that the line ends with.
 */
export function onTerminal(
  line: string,
  { columns = 200, rows = 50, ...options }: TerminalSize & ChildOptions = {},
): Child {
  const whole = `stty cols ${columns} rows ${rows}; echo "PID $$."; ${line}`;
  return new Child(SCRIPT, ['-qefc', whole, '/dev/null'], options);
}

export async function pidOf(terminal: Child): Promise<number> {
  return Number(/\d+/.exec(await terminal.printed(/PID \d+\./))?.[0]);
}

const CLEAR = '\r\u001b[2K';

/** The lines that stay on the screen, with their colours. */
export function remainingLines(output: string): string[] {
  return output.split(/\r?\n/).map((line) => line.split(CLEAR).at(-1) ?? '');
}

/** The text that stays on the screen, without colours. */
export function remaining(output: string): string {
  return stripVTControlCharacters(remainingLines(output).join('\n'));
}
