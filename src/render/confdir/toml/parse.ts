// Imports only the parser: loading the whole package, with its streams and writer, would add 3 ms to every one-shot
// run.
import parse from '@iarna/toml/parse-string.js';
import { firstIndex, messageOf } from '../../../lib/index.ts';
import { positionAt, printableLine, type TextPosition } from '../../../lib/text/index.ts';

export type TomlTable = Readonly<Record<string, unknown>>;

export type ParsedToml =
  | { readonly table: TomlTable; readonly error?: never }
  | { readonly table?: never; readonly error: TextPosition & { readonly message: string } };

/** Characters that editors and web pages put in the place of TOML's, and that are hard to tell from those. */
const LOOKALIKES = [
  { pattern: /[\u201c-\u201e]/, advice: 'a curly quote: write " instead' },
  { pattern: /[\u2018-\u201a]/, advice: "a curly quote: write ' instead" },
  { pattern: /[\u00a0\u202f]/, advice: 'a no-break space: write a plain space instead' },
  { pattern: /[\u2000-\u200a\u3000]/, advice: 'a typographic space: write a plain space instead' },
  { pattern: /[\u200b-\u200f\u2060\ufeff]/, advice: 'an invisible character: remove it' },
  { pattern: /\r/, advice: 'a lone CR: save the file with LF or CRLF' },
];

/** Parses TOML. Never throws: a syntax error is returned with its position and a message. */
export function parseToml(source: string): ParsedToml {
  // @iarna/toml 3.0.0 rejects a comment that ends with CRLF. TOML allows line ends to be normalized, also in strings.
  const text = source.replaceAll('\r\n', '\n');
  try {
    return { table: parse(text) };
  } catch (error) {
    const offset = errorOffset(error) ?? findInvalidLine(text);
    return { error: { ...positionAt(text, offset), message: explain(text, offset, messageOf(error)) } };
  }
}

/**
 * Offset of a syntax error. The parser's row and column are inconsistent, but its `pos`, which starts at 1, is exact.
 */
function errorOffset(error: unknown): number | undefined {
  return error instanceof Error && 'pos' in error && typeof error.pos === 'number'
    ? Math.max(0, error.pos - 1)
    : undefined;
}

/**
 * Finds the start of the invalid line for errors without a position, such as impossible dates: the first line up to
 * which parsing fails with the same error. The parser reads from front to back, so a binary search finds it.
 */
function findInvalidLine(text: string): number {
  const ends = [...text.matchAll(/\n/g)].map(({ index }) => index + 1);
  return ends[firstIndex(ends, (end) => failsWithoutPosition(text.slice(0, end))) - 1] ?? 0;
}

function failsWithoutPosition(text: string): boolean {
  try {
    parse(text);
    return false;
  } catch (error) {
    return errorOffset(error) === undefined;
  }
}

function explain(text: string, offset: number, message: string): string {
  const lineStart = text.lastIndexOf('\n', offset - 1) + 1;
  const line = /^[^\n]*/.exec(text.slice(lineStart, lineStart + 1000))?.[0] ?? '';
  const lookalike = LOOKALIKES.find(({ pattern }) => pattern.test(text.charAt(offset)));
  if (lookalike !== undefined) {
    const code = text.charCodeAt(offset).toString(16).toUpperCase().padStart(4, '0');
    return `not valid TOML: found ${printableLine(text.charAt(offset))} (U+${code}), ${lookalike.advice}`;
  }
  if (message.startsWith('Unknown escape character')) {
    const written = printableLine(text.slice(offset - 1, offset + 1));
    return `not valid TOML: in double quotes, ${written} is no escape: write \\${written}, or use single quotes`;
  }
  const number = /^\s*([\w-]+)\s*=\s*[+-]?(0\d+)/.exec(line);
  if (number !== null) {
    const [, key, digits] = number;
    if (key === 'mode') return `mode: TOML numbers can't begin with 0: write mode = "${digits}"`;
    return `${key}: TOML numbers can't begin with 0: write the number without it, or text in quotes`;
  }
  const bare = /^\s*([\w-]+)\s*=\s*((?:[A-Za-z/.]|\d[\d.]*[hmsKMG])[^"'[\]{}#,=\\]*?)\s*$/.exec(line);
  if (bare !== null && /^(?:True|TRUE|False|FALSE)$/.test(bare[2] ?? ''))
    return `${bare[1]}: true and false are in lower case: write ${bare[1]} = ${bare[2]?.toLowerCase()}`;
  if (bare !== null && !/^(?:true|false|inf|nan)$/.test(bare[2] ?? '')) {
    return `${bare[1]}: text needs quotes: write ${bare[1]} = "${bare[2]}"`;
  }
  if (message.startsWith('Unknown character'))
    return `not valid TOML: a line can't begin with ${printableLine(/\S/u.exec(line)?.[0] ?? '')}`;
  const reason = (message.split('\n')[0] ?? '').replace(/ at row \d+, col \d+, pos \d+:$/, '');
  return `not valid TOML: ${reason}`;
}
