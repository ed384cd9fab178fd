// Splits a line of HAProxy's configuration into words: see "Quoting and escaping" and "Environment variables" in its
// configuration manual. Lines are decoded as Latin-1, in which different bytes are always different characters.

export interface Line {
  /** Without the line feed. */
  readonly text: string;
  /** Without quotes and escapes. A variable whose value isn't known is left as it is written. */
  readonly words: readonly string[];
  /** The offsets in `text` at which quotes open and close, in turn. */
  readonly quotes: readonly number[];
  /** From the `#` on; '' if there is none. */
  readonly comment: string;
  /** Whether a word has a variable whose value isn't known. */
  readonly hasVariables: boolean;
  /** False if HAProxy would reject the line or ignore a part of it, as for a quote that isn't closed. */
  readonly isWellFormed: boolean;
}

/** Returns the value of an environment variable, or undefined if it isn't known. */
export type Variables = (name: string) => string | undefined;

const SPECIAL = /["'\\#\r\0]/;
const NO_QUOTES: readonly number[] = [];
const WORD = /[^ \t\v\f]+/g;
const BLANKS = ' \t\v\f';
const VARIABLE = /\$(?:([A-Za-z_.]\w*)|\{([A-Za-z_.]\w*)(\[\*\])?(?:-[^}]*)?\})/y;
const HEX_ESCAPE = /\\x([0-9A-Fa-f]{2})/y;
const ESCAPES: Readonly<Record<string, string>> = {
  ' ': ' ',
  '#': '#',
  '\\': '\\',
  "'": "'",
  '"': '"',
  t: '\t',
  n: '\n',
  r: '\r',
};

export function tokenize(text: string, variables?: Variables): Line {
  if (!SPECIAL.test(text))
    return {
      text,
      words: text.match(WORD) ?? [],
      quotes: NO_QUOTES,
      comment: '',
      hasVariables: false,
      isWellFormed: true,
    };
  const words: string[] = [];
  const quotes: number[] = [];
  let word: string | undefined;
  let quote = '';
  let hasVariables = false;
  let isWellFormed = !text.includes('\0');
  const append = (part: string): void => {
    word = (word ?? '') + part;
  };
  const endWord = (): void => {
    if (word !== undefined) words.push(word);
    word = undefined;
  };

  let at = 0;
  while (at < text.length) {
    const char = text.charAt(at);
    if (char === '\r' || (char === '#' && quote === '')) break;
    let length = 1;
    if (char === quote) {
      quote = '';
      quotes.push(at);
    } else if (quote === "'") append(char);
    else if (quote === '' && (char === '"' || char === "'")) {
      quote = char;
      quotes.push(at);
      append('');
    } else if (quote === '' && BLANKS.includes(char)) endWord();
    else if (char === '\\') {
      const escaped = readEscape(text, at, quote);
      isWellFormed &&= escaped !== undefined;
      append(escaped?.value ?? char);
      length = escaped?.length ?? 1;
    } else if (char === '$' && quote === '"') {
      const [reference = char, bare, name = bare, isList] = matchAt(VARIABLE, text, at) ?? [];
      const value = name === undefined ? undefined : variables?.(name);
      isWellFormed &&= name !== undefined;
      hasVariables ||= value === undefined;
      const [first = '', ...others] = isList && value ? (value.match(WORD) ?? []) : [value ?? reference];
      append(first);
      for (const other of others) {
        endWord();
        append(other);
      }
      length = reference.length;
    } else append(char);
    at += length;
  }
  endWord();
  const rest = text.slice(at);
  const comment = rest.startsWith('#') ? rest : '';
  isWellFormed &&= quote === '' && (comment !== '' || rest.length <= 1);
  return { text, words, quotes, comment, hasVariables, isWellFormed };
}

/** A backslash before any other character stands for itself. Returns undefined for an invalid `\x`. */
function readEscape(text: string, at: number, quote: string): { value: string; length: number } | undefined {
  const next = text.charAt(at + 1);
  if (next === 'x') {
    const [, hex] = matchAt(HEX_ESCAPE, text, at) ?? [];
    return hex === undefined
      ? undefined
      : { value: String.fromCharCode(Number.parseInt(hex, 16)), length: 4 };
  }
  const value = next === '$' && quote === '"' ? next : ESCAPES[next];
  return value === undefined ? { value: '\\', length: 1 } : { value, length: 2 };
}

function matchAt(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

/** The word that follows the last `keyword`. */
export function argumentOf(words: readonly string[], keyword: string): string | undefined {
  const at = words.lastIndexOf(keyword);
  return at < 0 ? undefined : words[at + 1];
}

/** Converts a word to the form that file names and messages have. */
export function decode(word: string): string {
  return Buffer.from(word, 'latin1').toString();
}
