import type pc from 'picocolors';
import { printable } from './printable.ts';

export type Colors = ReturnType<typeof pc.createColors>;

/** `true` and `false` allow the flag to be used as a boolean one. */
export const COLOR_CHOICES = ['auto', 'always', 'never', 'true', 'false'] as const;

/** Whether to use colors: `auto` does on a terminal that supports them, unless NO_COLOR is set (no-color.org). */
export function usesColor(
  choice: string,
  isTerminal: boolean,
  env: Readonly<Record<string, string | undefined>>,
): boolean {
  if (choice !== 'auto') return choice === 'always' || choice === 'true';
  return isTerminal && (env.NO_COLOR ?? '') === '' && env.TERM !== 'dumb';
}

/** Colors a unified diff for a terminal. */
export function colored(diff: string, c: Colors): string {
  const paint = (line: string): string => {
    if (line.startsWith('---') || line.startsWith('+++')) return c.dim(line);
    if (line.startsWith('@@')) return c.cyan(line);
    if (line.startsWith('+')) return c.green(line);
    return line.startsWith('-') ? c.red(line) : line;
  };
  return printable(diff).split('\n').map(paint).join('\n');
}
