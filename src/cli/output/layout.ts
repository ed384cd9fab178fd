// The layout of status text for people: a state indicator such as ✓, a name, and details that wrap at 80 columns.

import { printableLine } from '../../lib/text/index.ts';
import type { State } from '../../proto/index.ts';

/** The width is fixed, because the text is often pasted into tickets and emails, where longer lines wrap badly. */
const COLUMNS = 80;
export const INDENT = '    ';

/** The label at the start of a line: the state of a file, a hook or a host. All labels have the same width. */
export type Indicators = Readonly<Record<State | 'warning' | 'offline' | 'stopped', string>>;

export const UNICODE_INDICATORS: Indicators = {
  up_to_date: '✓ up to date',
  pending: '… pending   ',
  paused: '‖ paused    ',
  blocked: '■ blocked   ',
  failed: '✗ failed    ',
  warning: '! warning   ',
  offline: '? offline   ',
  stopped: '- stopped   ',
};
export const ASCII_INDICATORS: Indicators = {
  up_to_date: 'up to date',
  pending: 'pending   ',
  paused: 'paused    ',
  blocked: 'BLOCKED   ',
  failed: 'FAILED    ',
  warning: 'warning   ',
  offline: 'OFFLINE   ',
  stopped: 'stopped   ',
};

type Environment = Readonly<Record<string, string | undefined>>;

export interface Terminal {
  readonly isTerminal: boolean;
  readonly env: Environment;
}

export function chooseIndicators(terminal: Terminal): Indicators {
  return showsUnicode(terminal) ? UNICODE_INDICATORS : ASCII_INDICATORS;
}

export function showsUnicode({ isTerminal, env }: Terminal): boolean {
  return isTerminal && isUtf8Locale(env);
}

export function isUtf8Locale(env: Environment): boolean {
  return /utf-?8/i.test(env.LC_ALL || env.LC_CTYPE || env.LANG || '');
}

/** Puts a text after its label if both fit on one line, and indents it below the label otherwise. */
export function labeled(label: string, text: string): string[] {
  const line = `${label}  ${printableLine(text)}`;
  return line.length <= COLUMNS && !text.includes('\n') ? [line] : [label.trimEnd(), ...wrap(text, INDENT)];
}

/** A space after a word, unless it is within a remark in brackets, which may have a command to copy. */
const BREAK = /(?<=\S) (?!(?<=\[[^[\]]{0,200})[^[\]]{0,200}\])/;

/** Wraps text at spaces. A word that is longer than a line, such as a path, isn't split. */
export function wrap(text: string, indent: string): string[] {
  const lines: string[] = [];
  for (const paragraph of text.split('\n').map(printableLine)) {
    let line = '';
    for (const word of paragraph.trimEnd().split(BREAK)) {
      if (line !== '' && indent.length + line.length + 1 + word.length > COLUMNS) {
        lines.push(indent + line);
        line = `  ${word}`;
      } else line = line === '' ? word : `${line} ${word}`;
    }
    if (line.trim() !== '') lines.push(indent + line);
  }
  return lines;
}
