// The layout of status text for people: a state indicator such as ✓, a name, and details that wrap at 80 columns.

/** The width is fixed, because the text is often pasted into tickets and emails, where longer lines wrap badly. */
const COLUMNS = 80;
export const INDENT = '    ';

/**
 * The state of a file, a host or a check, which is shown at the start of its line. `held` means blocked by a safety
 * check.
 */
export type Indicator = 'ok' | 'failed' | 'held' | 'pending' | 'offline';
export type Indicators = Readonly<Record<Indicator, string>>;

export const UNICODE_INDICATORS: Indicators = { ok: '✓', failed: '✗', held: '‖', pending: '…', offline: '?' };
export const ASCII_INDICATORS: Indicators = {
  ok: 'ok     ',
  failed: 'FAILED ',
  held: 'HELD   ',
  pending: 'pending',
  offline: 'OFFLINE',
};

type Environment = Readonly<Record<string, string | undefined>>;

/** Chooses Unicode indicators for a terminal with a UTF-8 locale, and ASCII otherwise. */
export function chooseIndicators({
  isTerminal,
  env,
}: {
  readonly isTerminal: boolean;
  readonly env: Environment;
}): Indicators {
  return isTerminal && isUtf8Locale(env) ? UNICODE_INDICATORS : ASCII_INDICATORS;
}

export function isUtf8Locale(env: Environment): boolean {
  return /utf-?8/i.test(env.LC_ALL || env.LC_CTYPE || env.LANG || '');
}

/** Puts a text after its label if both fit on one line, and indents it below the label otherwise. */
export function labeled(label: string, text: string): string[] {
  const line = `${label}  ${text}`;
  return line.length <= COLUMNS ? [line] : [label.trimEnd(), ...wrap(text, INDENT)];
}

/** Wraps text at spaces. A word that is longer than a line, such as a path, isn't split. */
export function wrap(text: string, indent: string): string[] {
  const lines: string[] = [];
  for (const paragraph of text.split('\n')) {
    let line = '';
    for (const word of paragraph.trimEnd().split(/(?<=\S) /)) {
      if (line !== '' && indent.length + line.length + 1 + word.length > COLUMNS) {
        lines.push(indent + line);
        line = `  ${word}`;
      } else line = line === '' ? word : `${line} ${word}`;
    }
    if (line.trim() !== '') lines.push(indent + line);
  }
  return lines;
}
