import { tokenize } from '../../../lib/syntax/index.js';
import {
  type Assign,
  breaksHeader,
  COMMENT,
  findSyntax,
  type Grammar,
  ONE_LINE,
  otherEscape,
  type Place,
  patternLexer,
  type Spot,
  splitsWord,
  type Test,
  WORD_OR_ADDRESS,
  withinQuotes,
} from './place.js';

/** The words before an argument that HAProxy reads as a log format, in which `%` begins a sample and `%%` is a `%`. */
const BEFORE_FORMAT =
  /(?:^| )(?:(?:set-header|add-header|hdr|replace-(?:pathq?|uri)) \S+|replace-(?:header|value) \S+ \S+|set-(?:pathq?|query|uri|method)|lf-string|(?:error-)?log-format(?:-sd)?|unique-id-format|use_backend)$|^http-.* redirect (?:.* )?(?:location|prefix|scheme)$/;
/** In the other arguments of an HTTP rule, `%` is known to be literal only in a `string` and in the condition. */
const BEFORE_UNKNOWN =
  /^http-(?:request|response|after-response) (?!(?:.* )?(?:string$|(?:if|unless)(?: |$)))/;

/** How HAProxy goes on to read a word, after it has removed the quotes. */
type Reading = 'literal' | 'format' | 'unknown' | 'call';
const READINGS: Record<Reading, readonly Test[]> = {
  literal: [],
  format: [/%/],
  unknown: [/%/],
  // As in `hdr(NAME)`. The arguments have quotes and escapes of their own.
  call: [/[,()"'\\\]]/],
};

const hexEscape = (char: string): string => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`;
const ESCAPED = /[^\x20-\x7e\x80-\uffff]|["'\\]/g;

function placeOf(quote: string, reading: Reading): Place {
  const inWord = READINGS[reading];
  const encoded = ({ text }: Spot): string =>
    (reading === 'format' ? text.replaceAll('%', '%%') : text).replace(ESCAPED, (char) => {
      const code = /["'\\]/.test(char) ? `\\${char}` : hexEscape(char);
      return quote === "'" ? `'${code}'` : code;
    });
  const cannotHold = [/\0/, breaksHeader, ...(reading === 'format' ? [] : inWord)];
  if (quote !== '') {
    const refuses = [quote === '"' ? /["$]|\\(?=[ #'\\tnrx]|$)/ : /'/, ...ONE_LINE, ...inWord];
    const escapeQuoted = (spot: Spot): string =>
      quote === '"' ? encoded(spot).replaceAll('$', '\\$') : encoded(spot);
    return { name: 'between quotes', refuses, escape: escapeQuoted, cannotHold };
  }
  // An encoder's input may have had each `%` doubled.
  const inEncoded = withinQuotes([
    ...ONE_LINE,
    (spot) => findSyntax(inWord, { ...spot, text: spot.text.replaceAll('%%', '') }),
  ]);
  const inDouble = [/\$/, otherEscape('"tnr'), inEncoded];
  return {
    name: 'outside of quotes',
    refuses: [/["'#]|\\(?=[ \\tnrx]|$)/, ...ONE_LINE, splitsWord, ...inWord],
    encoders: {
      shquote: [inEncoded],
      squote: [withinQuotes([/'/]), inEncoded],
      quote: inDouble,
      toJson: [/^[^"\d]/, ...inDouble],
    },
    escape: (spot) => encoded(spot).replace(/[ #]/g, '\\$&') || "''",
    cannotHold,
    takesStatements: true,
  };
}

function readingOf(words: readonly string[], index: number, offset: number): Reading {
  if (/\w\([^)]*$/.test(words[index]?.slice(0, offset) ?? '')) return 'call';
  const before = words
    .slice(0, index)
    .map((word) => word.replaceAll(' ', '_') || '_')
    .join(' ');
  if (BEFORE_FORMAT.test(before)) return 'format';
  return BEFORE_UNKNOWN.test(before) ? 'unknown' : 'literal';
}

function lex(text: string, assign: Assign): void {
  const places: Record<string, Place> = {};
  for (let first = text.indexOf('\0'); first >= 0; ) {
    const start = text.lastIndexOf('\n', first) + 1;
    const end = text.indexOf('\n', first) + 1 || text.length + 1;
    const line = text.slice(start, end - 1);
    const { words, quotes } = tokenize(line);
    let at = -1;
    for (const [index, word] of words.entries()) {
      for (const { index: offset } of word.matchAll(/\0/g)) {
        at = line.indexOf('\0', at + 1);
        const count = quotes.findLastIndex((position) => position < at) + 1;
        const quote = count % 2 === 0 ? '' : line.charAt(quotes[count - 1] ?? 0);
        const reading = readingOf(words, index, offset);
        places[quote + reading] ??= placeOf(quote, reading);
        assign(start + at + 1, places[quote + reading] as Place);
      }
    }
    assign(end, COMMENT);
    first = text.indexOf('\0', end);
  }
}

export const haproxy: Grammar = { harmless: WORD_OR_ADDRESS, lex };

/** Finds what HAProxy drops from the start of a line or of a map's value, and in a line's first column also `#`. */
const dropped: Test = ({ text, before }) =>
  (/^[ \t\0]*$/.test(before) ? /^[ \t#]/ : /^\s*\S+[ \t]+$/.test(before) ? /^[ \t]/ : /(?!)/).exec(text)?.[0];

export const haproxyMap: Grammar = {
  harmless: WORD_OR_ADDRESS,
  lex: patternLexer(
    { name: "in a map's value", refuses: [...ONE_LINE, dropped] },
    /^[ \t]*(?:(#.*)|(\S+))/gm,
    COMMENT,
    { name: "in a map's key", refuses: [/[ \t]/, ...ONE_LINE, dropped], takesStatements: true },
  ),
};

const PATTERN: Place = {
  name: 'in a list of patterns',
  refuses: [
    ...ONE_LINE,
    (spot) => (/^[ \t\0]*$/.test(spot.before) ? findSyntax([dropped], spot) : undefined),
  ],
  takesStatements: true,
};
export const haproxyList: Grammar = {
  harmless: WORD_OR_ADDRESS,
  lex: (text, assign) => assign(text.length, PATTERN),
};
