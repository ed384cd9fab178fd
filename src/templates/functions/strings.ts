import { bytesOf, byteText, goQuote, wellFormed } from '../../lib/text/index.ts';
import { define, type FunctionContext, FunctionError } from '../function.ts';
import { phrase } from '../phrase.ts';
import { describeValue, Float64, isList, isMap, newMap, type Value } from '../values.ts';
import { toText } from './print.ts';

/** The characters of Go's unicode.IsSpace, for a character class. */
const SPACES = String.raw`\t-\r \x85\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000`;
const SPACE = new RegExp(`[${SPACES}]`, 'g');
/** From the first character that isn't white space to the last one. */
const TRIMMED = new RegExp(`[^${SPACES}](?:.*[^${SPACES}])?`, 's');
/** A character at the start, after white space, or after any ASCII character but a letter, a digit and `_`. */
const WORD_START = new RegExp(String.raw`(?<=^|[${SPACES}]|[^\w\x80-\u{10ffff}]).`, 'gu');

/**
 * String functions. They count bytes or code points where Go does.
 * @section Text
 */
export const stringFunctions = [
  /**
   * `split TEXT SEPARATOR`: Splits text into a list, like Sprig's `splitList`. Empty text gives one empty item, which
   * `compact` removes.
   * @example split "a,b" ","
   */
  define('split', ['string', 'string'], 'strings', (_, text, separator) =>
    separator === '' ? Array.from(text) : text.split(separator),
  ),
  /**
   * `join LIST SEPARATOR`: Joins a list.
   * @example join (ls "/services") ","
   */
  define('join', ['list', 'string'], 'string', (context, list, separator) => {
    const texts = list.map((item, index) => joinElement(item, index));
    context.reserve(texts.reduce((sum, text) => sum + text.length + separator.length, 0));
    return texts.join(separator);
  }),
  /**
   * `replace TEXT OLD NEW COUNT`: Replaces `COUNT` occurrences; -1 means all. Sprig's has no count.
   * @example replace "a.b.c" "." "-" 1
   */
  define('replace', ['string', 'string', 'string', 'int'], 'string', (context, text, from, to, limit) => {
    // An empty `from` matches before every character and at the end.
    const parts = from === '' ? ['', ...Array.from(text), ''] : text.split(from);
    const count = limit < 0 ? parts.length - 1 : Math.min(limit, parts.length - 1);
    context.reserve(text.length + count * to.length);
    return (
      parts
        .slice(0, count)
        .map((part) => part + to)
        .join('') + parts.slice(count).join(from)
    );
  }),
  /**
   * `toUpper TEXT`: Upper case.
   * @example toUpper "eu"
   */
  define('toUpper', ['string'], 'string', (_, text) => mapCase(text, 'toUpperCase')),
  /**
   * `toLower TEXT`: Lower case.
   * @example toLower "EU"
   */
  define('toLower', ['string'], 'string', (_, text) => mapCase(text, 'toLowerCase')),
  /** @alias toUpper */
  define('upper', ['string'], 'string', (_, text) => mapCase(text, 'toUpperCase')),
  /** @alias toLower */
  define('lower', ['string'], 'string', (_, text) => mapCase(text, 'toLowerCase')),
  /**
   * `title TEXT`: Capitalizes each word.
   * @example title "web-shop"
   */
  define('title', ['string'], 'string', (_, text) =>
    text.replace(WORD_START, (char) => mapCase(char, 'toUpperCase')),
  ),
  /**
   * `toString VALUE`: Converts to text.
   * @example toString 80
   */
  define('toString', ['any'], 'string', toText),
  /**
   * `trim TEXT`: Removes white space at both ends.
   * @example trim " a"
   */
  define('trim', ['string'], 'string', (_, text) => TRIMMED.exec(text)?.[0] ?? ''),
  /**
   * `hasPrefix PREFIX TEXT`: Whether the text begins with the prefix. Note that the text comes last.
   * @example hasPrefix "db" "db1"
   */
  define('hasPrefix', ['string', 'string'], 'boolean', (_, prefix, text) => text.startsWith(prefix)),
  /**
   * `hasSuffix SUFFIX TEXT`: Whether the text ends with the suffix. Note that the text comes last.
   * @example hasSuffix ".conf" "a.txt"
   */
  define('hasSuffix', ['string', 'string'], 'boolean', (_, suffix, text) => text.endsWith(suffix)),
  /**
   * `contains TEXT PART`: Whether the text contains the part.
   * @example contains "shop" "ho"
   */
  define('contains', ['string', 'string'], 'boolean', (_, text, part) => text.includes(part)),
  /**
   * `trimSuffix TEXT SUFFIX`: Removes a suffix once.
   * @example trimSuffix "a.conf" ".conf"
   */
  define('trimSuffix', ['string', 'string'], 'string', (_, text, suffix) =>
    text.endsWith(suffix) ? text.slice(0, text.length - suffix.length) : text,
  ),
  /**
   * `trimPrefix TEXT PREFIX`: Removes a prefix once.
   * @example trimPrefix "www.shop" "www."
   */
  define('trimPrefix', ['string', 'string'], 'string', (_, text, prefix) =>
    text.startsWith(prefix) ? text.slice(prefix.length) : text,
  ),
  /**
   * `repeat COUNT TEXT`: Repeats text.
   * @example repeat 3 "ab"
   */
  define('repeat', ['int', 'string'], 'string', (context, count, text) => {
    context.reserve(count * text.length);
    return text.repeat(Math.max(count, 0));
  }),
  /**
   * `trunc LENGTH TEXT`: The first `LENGTH` bytes of the text, or its last bytes if `LENGTH` is negative.
   * @example trunc 3 "abcdef"
   */
  define('trunc', ['int', 'string'], 'string', (_, length, text) =>
    byteText(length < 0 ? bytesOf(text).subarray(length) : bytesOf(text).subarray(0, length)),
  ),
  /**
   * `nospace TEXT`: Removes all white space. Unlike Sprig's, keeps characters outside of ASCII intact.
   * @example nospace "a b"
   */
  define('nospace', ['string'], 'string', (_, text) => text.replace(SPACE, '')),
  /**
   * `snakecase TEXT`: Joins words with `_`. Unlike in Sprig, a digit begins no word, and only `_`, `-`, spaces and
   * capitals separate words.
   * @example snakecase "maxConns"
   */
  define('snakecase', ['string'], 'string', (_, text) => lowerWords(text).join('_')),
  /**
   * `kebabcase TEXT`: Like `snakecase`, with `-`.
   * @example kebabcase "maxConns"
   */
  define('kebabcase', ['string'], 'string', (_, text) => lowerWords(text).join('-')),
  /**
   * `camelcase TEXT`: Splits text into words as `snakecase` does, and joins them with capitals. Unlike in Sprig, the
   * first word is in lower case.
   * @example camelcase "max_conns"
   */
  define('camelcase', ['string'], 'string', (_, text) =>
    splitWords(text)
      .map((word, index) => {
        if (index === 0) return word.toLowerCase();
        const [first = '', ...rest] = word;
        return first.toUpperCase() + rest.join('').toLowerCase();
      })
      .join(''),
  ),
  /**
   * `indent SPACES TEXT`: Indents each line. Unlike in Sprig, empty text stays empty.
   * @example indent 1 "a"
   */
  define('indent', ['int', 'string'], 'string', (context, spaces, text) => indent(context, spaces, text)),
  /**
   * `nindent SPACES TEXT`: Like `indent`, but begins with a line break.
   * @example nindent 1 "a"
   */
  define(
    'nindent',
    ['int', 'string'],
    'string',
    (context, spaces, text) => `\n${indent(context, spaces, text)}`,
  ),
  /**
   * `escape VALUE`: Encodes the value for [the place where its tag stands](templates.md#values-stay-values), with or
   * without quotes around the tag, so that the file's reader gets exactly the value.
   * @example {{escape "shop"}}
   */
  define('escape', ['any'], 'string', (context, value) => {
    if (isList(value) || isMap(value))
      throw new FunctionError(phrase`a list or map needs an encoder such as toJson`);
    return toText(context, value);
  }),
  /**
   * `raw VALUE`: Lets a tag print a value that is [meant as syntax](templates.md#values-stay-values).
   * @example raw "deny all;"
   */
  define('raw', ['any'], 'string', toText),
  /**
   * `quote TEXT`: Puts the text in double quotes, with Go's escapes.
   * @example quote "a\"b"
   */
  define('quote', ['string'], 'string', (_, text) => goQuote(text)),
  /**
   * `squote TEXT`: Puts the text in single quotes, for YAML and SQL. Unlike in Sprig, single quotes in the text are
   * doubled.
   * @example squote "it's"
   */
  define('squote', ['string'], 'string', (_, text) => `'${text.replaceAll("'", "''")}'`),
  /**
   * `shquote TEXT`: Quotes the text so that a shell reads it as one word.
   * @example shquote "it's"
   */
  define('shquote', ['string'], 'string', (_, text) => {
    if (text.includes('\0')) throw new FunctionError(phrase`a shell word cannot contain a NUL`);
    return `'${text.replaceAll("'", `'\\''`)}'`;
  }),
  // The separators are the first arguments, so that text can be piped into the function.
  /**
   * `splitToMap BETWEEN WITHIN TEXT`: Turns text into a map. `BETWEEN` separates the entries, and `WITHIN` separates
   * each name from its value.
   * @example splitToMap ";" "=" "a=1;b=2"
   */
  define('splitToMap', ['string', 'string', 'string'], 'any', (_, pairSeparator, keySeparator, text) =>
    newMap(
      text
        .trim()
        .split(pairSeparator)
        .filter((part) => part.includes(keySeparator))
        .map((part) => {
          const index = part.indexOf(keySeparator);
          return [part.slice(0, index), part.slice(index + keySeparator.length)] as const;
        }),
    ),
  ),
];

function joinElement(item: Value, index: number): string {
  if (typeof item === 'string') return item;
  if (typeof item === 'number' || typeof item === 'bigint' || typeof item === 'boolean') return String(item);
  if (item instanceof Float64) return String(item.value);
  throw new FunctionError(
    phrase`a list of texts was expected, but element ${index} is ${describeValue(item)}`,
  );
}

/**
 * Like Go, maps each character separately: JavaScript would turn ß into SS, and treat the last Σ of a word differently.
 */
function mapCase(bytes: string, method: 'toUpperCase' | 'toLowerCase'): string {
  const text = wellFormed(bytes);
  const converted = text[method]();
  if (converted.length === text.length && !converted.includes('ς')) return converted;
  return Array.from(text, (char) => {
    if (char === 'İ' && method === 'toLowerCase') return 'i';
    const changed = char[method]();
    return changed.length === char.length ? changed : char;
  }).join('');
}

function indent(context: FunctionContext, spaces: number, text: string): string {
  if (spaces <= 0 || text === '') return text;
  const lines = text.split('\n');
  context.reserve(text.length + lines.length * spaces);
  const pad = ' '.repeat(spaces);
  return lines.map((line) => pad + line).join('\n');
}

/** Splits at `_`, `-` and spaces, and where an upper-case letter begins a word: HTTPServer becomes HTTP and Server. */
function splitWords(text: string): string[] {
  return text
    .replace(/(\p{Lu})(?=\p{Lu}\p{Ll})/gu, '$1 ')
    .replace(/([^\p{Lu}_\- ])(?=\p{Lu})/gu, '$1 ')
    .split(/[_\- ]+/)
    .filter((word) => word !== '');
}

function lowerWords(text: string): string[] {
  return splitWords(text).map((word) => word.toLowerCase());
}
