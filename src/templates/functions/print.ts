import { bytesOf, hasLoneBytes, parseLongInteger } from '../../lib/text/index.ts';
import { formatPlain } from '../fmt/format.ts';
import { sprintf } from '../fmt/printf.ts';
import { define, type FunctionContext, FunctionError } from '../function.ts';
import { phrase } from '../phrase.ts';
import { Float64, type Value } from '../values.ts';
import { scalarText } from './conversions.ts';
import { toInteger } from './numbers.ts';

/**
 * Go's printing and escaping functions for Handlebars; Go templates have their own (engines/gotemplate/builtins).
 * @section Text
 */
export const printFunctions = [
  /**
   * `printf FORMAT VALUE`: Formats values as Go's `Printf` does. If the values don't fit the format, a Handlebars
   * template fails, and a Go template prints the error into the file.
   * @example printf "%03d" 7
   */
  define('printf', ['string', 'any...'], 'string', (context, format, ...args) => {
    const { text, badVerbs } = sprintf(format, args, coerceForVerb, context.maxSize);
    if (badVerbs.length > 0)
      throw new FunctionError(phrase`${JSON.stringify(format)} doesn't fit its arguments: ${badVerbs[0]}`);
    return text;
  }),
  /**
   * `print VALUE`: Concatenates, with a space between values that aren't text.
   * @example print "db" 1
   */
  define('print', ['any...'], 'string', (context, ...args) => printAll(context, args, false)),
  /**
   * `println VALUE`: Joins with spaces, and adds a line break.
   * @example println "a"
   */
  define('println', ['any...'], 'string', (context, ...args) => `${printAll(context, args, true)}\n`),
  /**
   * `html VALUE`: Escapes for HTML.
   * @section Hashes and encodings
   * @example html "a&b"
   */
  define('html', ['any...'], 'string', (context, ...args) => escapeHtml(escaperInput(context, args))),
  /**
   * `js VALUE`: Escapes for a JavaScript string.
   * @section Hashes and encodings
   * @example js "it's"
   */
  define('js', ['any...'], 'string', (context, ...args) => escapeJs(escaperInput(context, args))),
  /**
   * `urlquery VALUE`: Escapes for a URL query.
   * @section Hashes and encodings
   * @example urlquery "a&b"
   */
  define('urlquery', ['any...'], 'string', (context, ...args) => escapeQuery(escaperInput(context, args))),
];

/** Converts a value to text as the template's language prints it. */
export function toText(context: FunctionContext, value: Value): string {
  return context.language === 'go' ? formatPlain(value, context.maxSize) : printAll(context, [value], false);
}

/** Like Go's HTMLEscapeString. */
export function escapeHtml(text: string): string {
  return text.replace(/[\0"'&<>]/g, (char) => HTML_ESCAPES.get(char) ?? char);
}

/** Like Go's JSEscapeString. */
export function escapeJs(text: string): string {
  return text.replace(/[\\'"<>&=\p{C}\p{Z}]/gu, (char) => {
    if (char === ' ') return char;
    if (char === '\\' || char === "'" || char === '"') return `\\${char}`;
    const code = char.codePointAt(0) as number;
    // Go copies bytes that aren't UTF-8.
    if (code >= 0xd800 && code <= 0xdfff) return char;
    return `\\u${code.toString(16).toUpperCase().padStart(4, '0')}`;
  });
}

/** Like Go's url.QueryEscape. */
export function escapeQuery(text: string): string {
  if (hasLoneBytes(text)) return Array.from(bytesOf(text), (byte) => QUERY_ESCAPES[byte]).join('');
  return encodeURIComponent(text.replace(/\p{Cs}/gu, '\ufffd'))
    .replace(/[!'()*]/g, (char) => QUERY_ESCAPES[char.charCodeAt(0)] ?? char)
    .replaceAll('%20', '+');
}

/** The escaped form of each byte. */
const QUERY_ESCAPES: readonly string[] = Array.from({ length: 256 }, (_, byte) => {
  const char = String.fromCharCode(byte);
  if (char === ' ') return '+';
  return /[A-Za-z0-9_.~-]/.test(char) ? char : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
});

/** Like Go's Sprint, or Sprintln if `spaced`, but numbers are formatted as `{{x}}` prints them. */
function printAll(context: FunctionContext, args: readonly Value[], spaced: boolean): string {
  let text = '';
  args.forEach((arg, index) => {
    const besideText = typeof arg === 'string' || typeof args[index - 1] === 'string';
    if (index > 0 && (spaced || !besideText)) text += ' ';
    const number = arg instanceof Float64 ? arg.value : arg;
    text += typeof number === 'number' ? String(number) : formatPlain(arg, context.maxSize - text.length);
  });
  return text;
}

function escaperInput(context: FunctionContext, args: readonly Value[]): string {
  const text = printAll(context, args, false);
  context.reserve(text.length);
  return text;
}

/**
 * Converts arguments for Handlebars: text from the store is accepted as a number, and numbers can be printed as text.
 */
export function coerceForVerb(verb: string, value: Value): Value {
  // As in Go, %x and %X print the bytes of text.
  const isIntegerVerb = 'bcdoOU'.includes(verb);
  if (isIntegerVerb || ((verb === 'x' || verb === 'X') && typeof value !== 'string'))
    return toInteger(value) ?? value;
  if ('eEfFgG'.includes(verb)) {
    if (typeof value === 'number') return new Float64(value);
    // A bigint doesn't fit these verbs, so a long whole number fails instead of being rounded.
    return typeof value === 'string' && /^[+-]?[0-9]+(\.[0-9]+)?$/.test(value)
      ? (parseLongInteger(value) ?? new Float64(Number(value)))
      : value;
  }
  return 'svq'.includes(verb) ? (scalarText(value) ?? value) : value;
}

const HTML_ESCAPES = new Map([
  ['\0', '\ufffd'],
  ['"', '&#34;'],
  ["'", '&#39;'],
  ['&', '&amp;'],
  ['<', '&lt;'],
  ['>', '&gt;'],
]);
