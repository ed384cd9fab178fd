// A manual, apart from its format: roff.ts turns it into a man page, and markdown.ts into a page of docs/reference.
import type { UsageRow } from '../../../src/lib/flags/usage.ts';

/** Text is plain, as in --help, except that backticks enclose code. */
export type Block =
  | { readonly kind: 'paragraph'; readonly text: string }
  | { readonly kind: 'code'; readonly text: string; readonly language: string }
  | { readonly kind: 'terms'; readonly rows: readonly UsageRow[] }
  | { readonly kind: 'section'; readonly heading: string; readonly blocks: readonly Block[] };

export interface Manual {
  readonly name: string;
  /** The section of the system's manual, such as 8 for daemons. */
  readonly manSection: number;
  readonly summary: string;
  readonly blocks: readonly Block[];
  /** Related man pages, such as `confetd(8)`. */
  readonly seeAlso: readonly string[];
}

export const paragraph = (text: string): Block => ({ kind: 'paragraph', text });
export const code = (text: string, language = 'text'): Block => ({ kind: 'code', text, language });

/** A list of flags, commands or other literal terms, each with a description. */
export const terms = (rows: readonly UsageRow[]): Block => ({
  kind: 'terms',
  rows: rows.map(([term, text]) => [term.trim(), text]),
});

export const section = (heading: string, ...blocks: readonly Block[]): Block => ({
  kind: 'section',
  heading,
  blocks,
});

/** Converts a text of --help: indented lines are code, and the other lines form paragraphs. */
export function helpText(text: string): readonly Block[] {
  const parts = text.trim().split(/((?:^ .*\n*)+)/m);
  return parts.flatMap((part) =>
    part.startsWith(' ')
      ? code(part.trimEnd().replace(/^ {2}/gm, ''))
      : part
          .split('\n\n')
          .map((lines) => lines.trim().replaceAll('\n', ' '))
          .filter((joined) => joined !== '')
          .map(paragraph),
  );
}

/** Lists flags by their names alone. */
export const flagList = (names: readonly string[]): string => names.map((name) => `--${name}`).join(', ');
