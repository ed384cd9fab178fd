import { goQuote } from '../../../../../lib/text/index.js';
import { sprintf } from '../../../text/format/printf.js';
import { isKeyword, type Token, type TokenType } from './tokens.js';

const LEFT = '{{';
const RIGHT = '}}';
/** Length of a trim marker: a minus and the adjacent space. */
const TRIM_MARKER = 2;

/** A token's type and its end, or the message of an error. */
type Scanned = readonly [type: TokenType, end: number] | string;

/** Splits a template into tokens like Go's text/template. The last one is `eof` or an error. */
export function* tokensOf(text: string): Generator<Token, undefined> {
  let at = 0;
  for (let left = text.indexOf(LEFT); left >= 0; left = text.indexOf(LEFT, at)) {
    const trims = trimsLeft(text, left + LEFT.length);
    let end = left;
    if (trims) while (end > at && isBlank(text[end - 1])) end--;
    if (end > at) yield tokenOf('text', text, at, end);
    const begin = left + LEFT.length + (trims ? TRIM_MARKER : 0);
    if (text.startsWith('/*', begin)) {
      const after = endOfComment(text, begin);
      if (typeof after === 'string') {
        yield { type: 'error', at: begin, value: after };
        return;
      }
      at = after;
      continue;
    }
    yield tokenOf('left delimiter', text, left, left + LEFT.length);
    const after = yield* actionTokens(text, begin);
    if (after === undefined) return;
    at = after;
  }
  if (at < text.length) yield tokenOf('text', text, at, text.length);
  yield tokenOf('eof', text, text.length, text.length);
}

function tokenOf(type: TokenType, text: string, at: number, end: number): Token {
  return { type, at, value: text.slice(at, end) };
}

/** Returns the offset after the comment's right delimiter, or an error message. */
function endOfComment(text: string, begin: number): number | string {
  const close = text.indexOf('*/', begin + 2);
  if (close < 0) return 'unclosed comment';
  const end = close + 2;
  if (trimsRight(text, end)) return endOf(BLANKS, text, end + TRIM_MARKER + RIGHT.length);
  return text.startsWith(RIGHT, end) ? end + RIGHT.length : 'comment ends before closing delimiter';
}

/** Reads up to the right delimiter. Returns the offset after it; undefined after an error. */
function* actionTokens(text: string, begin: number): Generator<Token, number | undefined> {
  let at = begin;
  let parens = 0;
  for (;;) {
    const trims = trimsRight(text, at);
    const isEnd = trims || text.startsWith(RIGHT, at);
    if (isEnd && parens === 0) {
      const right = trims ? at + TRIM_MARKER : at;
      const end = right + RIGHT.length;
      yield tokenOf('right delimiter', text, right, end);
      return trims ? endOf(BLANKS, text, end) : end;
    }
    const scanned = isEnd ? 'unclosed left paren' : scan(text, at);
    if (typeof scanned === 'string') {
      yield { type: 'error', at, value: scanned };
      return undefined;
    }
    const [type, end] = scanned;
    yield tokenOf(type, text, at, end);
    at = end;
    if (type === 'left paren') parens++;
    if (type === 'right paren' && --parens < 0) {
      yield { type: 'error', at, value: `unexpected right paren ${showRune(')')}` };
      return undefined;
    }
  }
}

const SINGLE: ReadonlyMap<string, TokenType> = new Map([
  ['=', 'assign'],
  ['|', 'pipe'],
  ['(', 'left paren'],
  [')', 'right paren'],
]);

// All of them match at a given offset.
const BLANKS = /[ \t\r\n]*/y;
const ALPHANUMERICS = /[\p{L}\p{Nd}_]*/uy;
const STRING = /"[^"\\\n]*(?:\\[^\n][^"\\\n]*)*"/y;
const CHARACTER = /'[^'\\\n]*(?:\\[^\n][^'\\\n]*)*'/y;
/** Also accepts invalid numbers such as `0x0.2` and `089`, which the parser rejects. */
const NUMBER =
  /[+-]?(?:0[xX][\da-fA-F_]*(?:\.[\da-fA-F_]*)?(?:[pP][+-]?[\d_]*)?|0[oO][0-7_]*(?:\.[0-7_]*)?|0[bB][01_]*(?:\.[01_]*)?|[\d_]*(?:\.[\d_]*)?(?:[eE][+-]?[\d_]*)?)i?/y;

/** Returns where a match that begins at an offset ends; the offset itself if there is none. */
function endOf(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : at;
}

/** Reads one token inside an action. */
function scan(text: string, at: number): Scanned {
  const char = charAt(text, at);
  const after = at + char.length;
  const single = SINGLE.get(char);
  if (single !== undefined) return [single, after];
  if (char === '') return 'unclosed action';
  if (isBlank(char)) {
    const end = endOf(BLANKS, text, at);
    // The last one may belong to a right delimiter with a trim marker.
    return ['space', trimsRight(text, end - 1) ? end - 1 : end];
  }
  if (char === ':') return text[after] === '=' ? ['declare', after + 1] : 'expected :=';
  if (char === '"') return closed(endOf(STRING, text, at), at, 'string', 'unterminated quoted string');
  if (char === "'")
    return closed(endOf(CHARACTER, text, at), at, 'char constant', 'unterminated character constant');
  if (char === '`')
    return closed(text.indexOf('`', after) + 1, 0, 'raw string', 'unterminated raw quoted string');
  if (char === '$') return word(text, after, 'variable', 'variable');
  // A dot begins a field, unless a digit or the end of the text follows it.
  if (char === '.' && after < text.length && !isDigit(charAt(text, after)))
    return word(text, after, 'field', '.');
  if (char === '.' || char === '+' || char === '-' || isDigit(char)) return number(text, at);
  const end = endOf(ALPHANUMERICS, text, at);
  if (end > at) return identifier(text, at, end);
  return char >= ' ' && char <= '~' ? ['char', after] : `unrecognized character in action: ${showRune(char)}`;
}

/** `end` is `none` if the literal has no end. */
function closed(end: number, none: number, type: TokenType, message: string): Scanned {
  return end === none ? message : [type, end];
}

/** Reads the name after a dot or a dollar. `alone` is the type without a name. */
function word(text: string, at: number, type: TokenType, alone: TokenType): Scanned {
  if (isTerminated(text, at)) return [alone, at];
  const end = endOf(ALPHANUMERICS, text, at);
  return isTerminated(text, end) ? [type, end] : `bad character ${showRune(charAt(text, end))}`;
}

function identifier(text: string, at: number, end: number): Scanned {
  if (!isTerminated(text, end)) return `bad character ${showRune(charAt(text, end))}`;
  const name = text.slice(at, end);
  if (isKeyword(name)) return [name, end];
  return [name === 'true' || name === 'false' ? 'bool' : 'identifier', end];
}

function number(text: string, at: number): Scanned {
  let end = endOf(NUMBER, text, at);
  const isComplex = !isAlphanumeric(text, end) && (text[end] === '+' || text[end] === '-');
  if (isComplex) end = endOf(NUMBER, text, end);
  if (!isAlphanumeric(text, end) && !(isComplex && text[end - 1] !== 'i'))
    return [isComplex ? 'complex' : 'number', end];
  const shown = text.slice(at, isAlphanumeric(text, end) ? end + charAt(text, end).length : end);
  return `bad number syntax: ${goQuote(shown)}`;
}

/** Whether a word may end here; `$x+2` is rejected. */
function isTerminated(text: string, at: number): boolean {
  const char = text[at];
  return char === undefined || isBlank(char) || '.,|:)('.includes(char) || text.startsWith(RIGHT, at);
}

/** The whole character at an offset; '' at the end. */
function charAt(text: string, at: number): string {
  const code = text.codePointAt(at);
  return code === undefined ? '' : String.fromCodePoint(code);
}

function isBlank(char: string | undefined): boolean {
  return char === ' ' || char === '\t' || char === '\r' || char === '\n';
}

function isDigit(char: string): boolean {
  return char >= '0' && char <= '9';
}

function isAlphanumeric(text: string, at: number): boolean {
  return endOf(ALPHANUMERICS, text, at) > at;
}

/** Whether `- ` follows a left delimiter. */
function trimsLeft(text: string, at: number): boolean {
  return text[at] === '-' && isBlank(text[at + 1]);
}

/** Whether ` -` precedes a right delimiter. */
function trimsRight(text: string, at: number): boolean {
  return isBlank(text[at]) && text[at + 1] === '-' && text.startsWith(RIGHT, at + TRIM_MARKER);
}

/** Formats a character like Go's %#U, such as `U+0040 '@'`. */
function showRune(char: string): string {
  return sprintf('%#U', [char.codePointAt(0)]).text;
}
