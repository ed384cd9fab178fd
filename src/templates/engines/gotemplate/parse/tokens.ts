import { byteLength, goQuote } from '../../../../lib/text/index.ts';

/** Token types inside an action. Each keyword is a type of its own. */
export type TokenType =
  | 'error'
  | 'bool'
  | 'char'
  | 'char constant'
  | 'complex'
  | 'assign'
  | 'declare'
  | 'eof'
  | 'field'
  | 'identifier'
  | 'left delimiter'
  | 'left paren'
  | 'number'
  | 'pipe'
  | 'raw string'
  | 'right delimiter'
  | 'right paren'
  | 'space'
  | 'string'
  | 'text'
  | 'variable'
  | Keyword;

export type Keyword = (typeof KEYWORDS)[number];

const KEYWORDS = [
  'block',
  'break',
  'continue',
  '.',
  'define',
  'else',
  'end',
  'if',
  'nil',
  'range',
  'template',
  'with',
] as const;

const keywords: ReadonlySet<string> = new Set(KEYWORDS);

export function isKeyword(word: string): word is Keyword {
  return keywords.has(word);
}

/** One lexical token of a Go template. */
export interface Token {
  readonly type: TokenType;
  /** Offset of the first character; -1 for a token after the end. */
  readonly offset: number;
  /** The text of the token, or the message of an error. */
  readonly value: string;
}

/** Formats a token as Go's error messages show it. */
export function formatToken({ type, value }: Token): string {
  if (type === 'eof') return 'EOF';
  if (type === 'error') return value;
  if (isKeyword(type)) return `<${value}>`;
  // As in Go, the length is checked in bytes, but the text is truncated by code points.
  if (byteLength(value) > 10) return `${goQuote(Array.from(value).slice(0, 10).join(''))}...`;
  return goQuote(value);
}
