import { goQuote, wellFormed } from '../../../../lib/text/index.ts';
import { sprintf } from '../../../fmt/printf.ts';
import type { Delimiters } from '../../../types.ts';
import { isKeyword, type Token, type TokenType } from './tokens.ts';

const BRACES: Delimiters = ['{{', '}}'];
/** Length of a trim marker: a minus and the adjacent space. */
const TRIM_MARKER = 2;

/** A token's type and end offset, or an error message. */
type ScanResult = readonly [type: TokenType, end: number] | string;

/** Splits a template into tokens like Go's text/template. The last one is `eof` or an error. */
export function* tokenize(text: string, [opener, closer] = BRACES): Generator<Token, undefined> {
  let offset = 0;
  for (let left = text.indexOf(opener); left >= 0; left = text.indexOf(opener, offset)) {
    const trims = trimsLeft(text, left + opener.length);
    let end = left;
    if (trims) while (end > offset && isWhitespace(text[end - 1])) end--;
    if (end > offset) yield createToken('text', text, offset, end);
    const start = left + opener.length + (trims ? TRIM_MARKER : 0);
    if (text.startsWith('/*', start)) {
      const after = endOfComment(text, start, closer);
      if (typeof after === 'string') {
        yield { type: 'error', offset: start, value: after };
        return;
      }
      offset = after;
      continue;
    }
    yield createToken('left delimiter', text, left, left + opener.length);
    const after = yield* actionTokens(text, start, closer);
    if (after === undefined) return;
    offset = after;
  }
  if (offset < text.length) yield createToken('text', text, offset, text.length);
  yield createToken('eof', text, text.length, text.length);
}

function createToken(type: TokenType, text: string, offset: number, end: number): Token {
  return { type, offset, value: text.slice(offset, end) };
}

/** Returns the offset after the comment's right delimiter, or an error message. */
function endOfComment(text: string, start: number, closer: string): number | string {
  const close = text.indexOf('*/', start + 2);
  if (close < 0) return 'unclosed comment';
  const end = close + 2;
  if (trimsRight(text, end, closer)) return matchEnd(WHITESPACE, text, end + TRIM_MARKER + closer.length);
  return text.startsWith(closer, end) ? end + closer.length : 'comment ends before closing delimiter';
}

/** Reads up to the right delimiter. Returns the offset after it; undefined after an error. */
function* actionTokens(text: string, start: number, closer: string): Generator<Token, number | undefined> {
  let offset = start;
  let parens = 0;
  for (;;) {
    const trims = trimsRight(text, offset, closer);
    const isEnd = trims || text.startsWith(closer, offset);
    if (isEnd && parens === 0) {
      const right = trims ? offset + TRIM_MARKER : offset;
      const end = right + closer.length;
      yield createToken('right delimiter', text, right, end);
      return trims ? matchEnd(WHITESPACE, text, end) : end;
    }
    const scanned = isEnd ? 'unclosed left paren' : scan(text, offset, closer);
    if (typeof scanned === 'string') {
      yield { type: 'error', offset, value: scanned };
      return undefined;
    }
    const [type, end] = scanned;
    yield createToken(type, text, offset, end);
    offset = end;
    if (type === 'left paren') parens++;
    if (type === 'right paren' && --parens < 0) {
      yield { type: 'error', offset, value: `unexpected right paren ${formatRune(')')}` };
      return undefined;
    }
  }
}

const SINGLE_CHARACTER_TOKENS: ReadonlyMap<string, TokenType> = new Map([
  ['=', 'assign'],
  ['|', 'pipe'],
  ['(', 'left paren'],
  [')', 'right paren'],
]);

// These patterns are sticky, so that they match only at a given offset.
const WHITESPACE = /[ \t\r\n]*/y;
const ASCII_ALPHANUMERICS = /\w*/y;
/** The quoted literals by their quote, with what an error calls them. */
const LITERALS: ReadonlyMap<string, readonly [type: TokenType, pattern: RegExp, name: string]> = new Map([
  ['"', ['string', /"[^"\\\n]*(?:\\[^\n][^"\\\n]*)*"/y, 'quoted string']],
  ["'", ['char constant', /'[^'\\\n]*(?:\\[^\n][^'\\\n]*)*'/y, 'character constant']],
  ['`', ['raw string', /`[^`]*`/y, 'raw quoted string']],
]);
/** Also accepts invalid numbers such as `0x0.2` and `089`, which the parser rejects. */
const NUMBER =
  /[+-]?(?:0[xX][\da-fA-F_]*(?:\.[\da-fA-F_]*)?(?:[pP][+-]?[\d_]*)?|0[oO][0-7_]*(?:\.[0-7_]*)?|0[bB][01_]*(?:\.[01_]*)?|[\d_]*(?:\.[\d_]*)?(?:[eE][+-]?[\d_]*)?)i?/y;

/** Returns the end of the match that starts at `offset`; `offset` itself if there is no match. */
function matchEnd(pattern: RegExp, text: string, offset: number): number {
  pattern.lastIndex = offset;
  return pattern.test(text) ? pattern.lastIndex : offset;
}

/** Reads one token inside an action. */
function scan(text: string, offset: number, closer: string): ScanResult {
  const char = charAt(text, offset);
  const after = offset + char.length;
  const single = SINGLE_CHARACTER_TOKENS.get(char);
  if (single !== undefined) return [single, after];
  if (char === '') return 'unclosed action';
  if (isWhitespace(char)) {
    const end = matchEnd(WHITESPACE, text, offset);
    // The last space may belong to the trim marker of a right delimiter.
    return ['space', trimsRight(text, end - 1, closer) ? end - 1 : end];
  }
  if (char === ':') return text[after] === '=' ? ['declare', after + 1] : 'expected :=';
  const literal = LITERALS.get(char);
  if (literal !== undefined) {
    const [type, pattern, name] = literal;
    const end = matchEnd(pattern, text, offset);
    return end > offset ? [type, end] : `unterminated ${name}`;
  }
  if (char === '$') return scanName(text, after, closer, 'variable', 'variable');
  // A dot begins a field, unless a digit or the end of the text follows it.
  if (char === '.' && after < text.length && !isDigit(charAt(text, after)))
    return scanName(text, after, closer, 'field', '.');
  if (char === '.' || char === '+' || char === '-' || isDigit(char)) return scanNumber(text, offset);
  const end = alphanumericsEnd(text, offset);
  if (end > offset) return scanIdentifier(text, offset, end, closer);
  return char >= ' ' && char <= '~'
    ? ['char', after]
    : `unrecognized character in action: ${formatRune(char)}`;
}

/** Reads the name after a dot or a dollar sign. `bareType` is the token's type if no name follows. */
function scanName(
  text: string,
  offset: number,
  closer: string,
  type: TokenType,
  bareType: TokenType,
): ScanResult {
  if (isTerminated(text, offset, closer)) return [bareType, offset];
  const end = alphanumericsEnd(text, offset);
  return isTerminated(text, end, closer) ? [type, end] : `bad character ${formatRune(charAt(text, end))}`;
}

function scanIdentifier(text: string, offset: number, end: number, closer: string): ScanResult {
  if (!isTerminated(text, end, closer)) return `bad character ${formatRune(charAt(text, end))}`;
  const name = text.slice(offset, end);
  if (isKeyword(name)) return [name, end];
  return [name === 'true' || name === 'false' ? 'bool' : 'identifier', end];
}

function scanNumber(text: string, offset: number): ScanResult {
  let end = matchEnd(NUMBER, text, offset);
  const isComplex = !isAlphanumeric(text, end) && (text[end] === '+' || text[end] === '-');
  if (isComplex) end = matchEnd(NUMBER, text, end);
  if (!isAlphanumeric(text, end) && !(isComplex && text[end - 1] !== 'i'))
    return [isComplex ? 'complex' : 'number', end];
  const shown = text.slice(offset, isAlphanumeric(text, end) ? end + charAt(text, end).length : end);
  return `bad number syntax: ${goQuote(shown)}`;
}

/** Whether a word may end here; `$x+2` is rejected. */
function isTerminated(text: string, offset: number, closer: string): boolean {
  const char = text[offset];
  return (
    char === undefined || isWhitespace(char) || '.,|:)('.includes(char) || text.startsWith(closer, offset)
  );
}

/** Returns the code point at an offset as a string; '' at the end of the text. */
function charAt(text: string, offset: number): string {
  const code = text.codePointAt(offset);
  return code === undefined ? '' : String.fromCodePoint(code);
}

function isWhitespace(char: string | undefined): boolean {
  return char === ' ' || char === '\t' || char === '\r' || char === '\n';
}

function isDigit(char: string): boolean {
  return char >= '0' && char <= '9';
}

/** The pattern with Unicode properties takes a millisecond to compile, and few templates need it. */
function alphanumericsEnd(text: string, offset: number): number {
  const end = matchEnd(ASCII_ALPHANUMERICS, text, offset);
  return text.charCodeAt(end) > 0x7f ? matchEnd(/[\p{L}\p{Nd}_]*/uy, text, end) : end;
}

function isAlphanumeric(text: string, offset: number): boolean {
  return alphanumericsEnd(text, offset) > offset;
}

/** Whether `- ` follows a left delimiter. */
function trimsLeft(text: string, offset: number): boolean {
  return text[offset] === '-' && isWhitespace(text[offset + 1]);
}

/** Whether ` -` precedes a right delimiter. */
function trimsRight(text: string, offset: number, closer: string): boolean {
  return (
    isWhitespace(text[offset]) && text[offset + 1] === '-' && text.startsWith(closer, offset + TRIM_MARKER)
  );
}

/** Formats a character like Go's %#U, such as `U+0040 '@'`. */
function formatRune(char: string): string {
  return sprintf('%#U', [wellFormed(char).codePointAt(0)]).text;
}
