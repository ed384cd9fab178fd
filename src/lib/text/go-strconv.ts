import { byteText, wellFormed } from './byte-text.ts';
/**
 * Go's strconv.Quote: a double-quoted Go literal with non-printable characters escaped. `ascii` also escapes all
 * non-ASCII characters.
 */
export function goQuote(text: string, ascii = false): string {
  if (PLAIN.test(text)) return `"${text}"`;
  let quoted = '"';
  for (const char of text) quoted += escaped(char, '"', ascii);
  return `${quoted}"`;
}

/** Text that needs no escaping. */
const PLAIN = /^[ !#-[\]-~]*$/;

/** Go's strconv.QuoteRune. */
export function goQuoteRune(code: number, ascii = false): string {
  const valid = code >= 0 && code <= 0x10ffff && !(code >= 0xd800 && code <= 0xdfff);
  return `'${escaped(valid ? String.fromCodePoint(code) : '\ufffd', "'", ascii)}'`;
}

function escaped(char: string, quote: string, ascii: boolean): string {
  if (char === quote || char === '\\') return `\\${char}`;
  const short = SHORT_ESCAPES.get(char);
  if (short !== undefined) return short;
  const code = char.codePointAt(0) as number;
  // A byte that isn't valid UTF-8 (see byte-text.ts).
  if (code >= 0xdc80 && code <= 0xdcff) return `\\x${(code - 0xdc00).toString(16)}`;
  if (code >= 0xd800 && code <= 0xdfff) return ascii ? '\\ufffd' : '\ufffd';
  if (code >= 0x20 && code < 0x7f) return char;
  if (code < 0x20 || code === 0x7f) return `\\x${code.toString(16).padStart(2, '0')}`;
  if (!ascii && isPrintable(char)) return char;
  if (code < 0x10000) return `\\u${code.toString(16).padStart(4, '0')}`;
  return `\\U${code.toString(16).padStart(8, '0')}`;
}

const SHORT_ESCAPES = new Map([
  ['\x07', '\\a'],
  ['\b', '\\b'],
  ['\f', '\\f'],
  ['\n', '\\n'],
  ['\r', '\\r'],
  ['\t', '\\t'],
  ['\v', '\\v'],
]);

/** Go's strconv.IsPrint: letters, marks, numbers, punctuation, symbols, and the space. */
export function isPrintable(char: string): boolean {
  // Not a constant of the module, because each start would spend a millisecond on creating it.
  return char === ' ' || /^[\p{L}\p{M}\p{N}\p{P}\p{S}]$/u.test(char);
}

/** Accepts what Go's strconv.ParseBool accepts. */
export function parseBool(text: string): boolean | undefined {
  if (/^(1|t|T|TRUE|true|True)$/.test(text)) return true;
  if (/^(0|f|F|FALSE|false|False)$/.test(text)) return false;
  return undefined;
}

/**
 * Go's strconv.Unquote, for double-quoted and raw literals; undefined if the escapes are malformed. Unescaped bytes
 * that aren't UTF-8 are kept only in a raw literal, and otherwise become U+FFFD.
 */
export function unquote(literal: string): string | undefined {
  if (literal.startsWith('`')) return literal.slice(1, -1).replaceAll('\r', '');
  const inner = wellFormed(literal.slice(1, -1));
  if (!inner.includes('\\')) return inner;
  let text = '';
  let bytes: number[] = [];
  for (let at = 0; at < inner.length;) {
    const char = readChar(inner, at, '"');
    if (char === undefined) return undefined;
    at = char.end;
    if (char.byte) {
      bytes.push(char.code);
      continue;
    }
    text += byteText(bytes) + String.fromCodePoint(char.code);
    bytes = [];
  }
  return text + byteText(bytes);
}

/** Returns the code point of a Go character constant. */
export function unquoteChar(literal: string): number | 'invalid syntax' | 'malformed' {
  const char = readChar(wellFormed(literal), 1, "'");
  if (char === undefined) return 'invalid syntax';
  return char.end === literal.length - 1 && literal.endsWith("'") ? char.code : 'malformed';
}

interface Char {
  readonly code: number;
  /** Whether it is written as a byte (`\xff`, `\377`), which may be part of a multi-byte character. */
  readonly byte: boolean;
  readonly end: number;
}

function readChar(text: string, at: number, quote: string): Char | undefined {
  const code = text.codePointAt(at);
  if (code === undefined) return undefined;
  const char = String.fromCodePoint(code);
  if (char === quote) return undefined;
  if (char !== '\\') return { code, byte: false, end: at + char.length };
  const escapeChar = text[at + 1] ?? '';
  const simple = SIMPLE_ESCAPES.get(escapeChar);
  if (simple !== undefined) return { code: simple, byte: false, end: at + 2 };
  if (escapeChar === quote) return { code: escapeChar.charCodeAt(0), byte: false, end: at + 2 };
  const digits = HEX_DIGITS.get(escapeChar);
  if (digits !== undefined) {
    const hex = text.slice(at + 2, at + 2 + digits);
    if (hex.length !== digits || !/^[0-9a-fA-F]+$/.test(hex)) return undefined;
    const value = Number.parseInt(hex, 16);
    if (escapeChar !== 'x' && (value > 0x10ffff || (value >= 0xd800 && value <= 0xdfff))) return undefined;
    return { code: value, byte: escapeChar === 'x', end: at + 2 + digits };
  }
  const octal = /^[0-7]{3}/.exec(text.slice(at + 1, at + 4))?.[0];
  if (octal === undefined) return undefined;
  const value = Number.parseInt(octal, 8);
  return value > 255 ? undefined : { code: value, byte: true, end: at + 4 };
}

const SIMPLE_ESCAPES = new Map([
  ['a', 7],
  ['b', 8],
  ['f', 12],
  ['n', 10],
  ['r', 13],
  ['t', 9],
  ['v', 11],
  ['\\', 92],
]);
const HEX_DIGITS = new Map([
  ['x', 2],
  ['u', 4],
  ['U', 8],
]);
