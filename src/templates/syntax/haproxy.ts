import { tokenize } from '../../lib/syntax/index.ts';
import {
  type Assign,
  breaksHeader,
  COMMENT,
  findSyntax,
  type Grammar,
  lastSpace,
  ONE_LINE,
  otherEscape,
  type Place,
  patternLexer,
  type Spot,
  splitsWord,
  type Test,
  uniform,
  WORD_OR_ADDRESS,
  withinQuotes,
} from './place.ts';

/** The words before an argument that HAProxy reads as a log format, in which `%` begins a sample and `%%` is a `%`. */
const BEFORE_FORMAT =
  /(?:^| )(?:(?:set-header|add-header|hdr|replace-(?:pathq?|uri)) \S+|replace-(?:header|value) \S+ \S+|set-(?:pathq?|query|uri|method)|lf-string|(?:uri|body|send)-lf|set-var-fmt\(\S+|(?:error-)?log-format(?:-sd)?|unique-id-format|use_backend)$|^http-.* redirect (?:.* )?(?:location|prefix|scheme)$/;
/** In the other arguments of an HTTP rule, `%` is known to be literal only in a `string`. */
const BEFORE_UNKNOWN = /^http-(?:request|response|after-response) (?!(?:.* )?string$)/;

/** How HAProxy goes on to read a word, after it has removed the quotes. */
type Reading = 'literal' | 'format' | 'unknown' | 'call' | 'condition' | 'pattern';
const READINGS: Record<Reading, readonly Test[]> = {
  literal: [],
  condition: [],
  // Between the braces of a condition.
  pattern: [],
  format: [/%/],
  unknown: [/%/],
  // As in `hdr(NAME)`. The arguments have quotes and escapes of their own.
  call: [/[,()"'\\\]]/],
};

const BEGINS_CONDITION = /(?<![^\s\0])(?:if|unless)(?![^\s\0])/;
const IN_CONDITION = /(?<![^\s\0])(?:[{}!]|\|\||if|unless|[oO][rR])(?![^\s\0])/;
/** Outside of braces, `!` also negates the name that it touches. */
const AMONG_NAMES = new RegExp(String.raw`${IN_CONDITION.source}|(?<![^\s\0])!\S+`);

/** Finds a word of conditions among the words of a value without quotes. */
function hasKeyword(keywords: RegExp): Test {
  return ({ text, before, after }) =>
    keywords.test(text) ? keywords.exec(before.slice(-1) + text + after.charAt(0))?.[0] : undefined;
}

/** HAProxy looks for these words after it has removed quotes and escapes, so none of them hides one. */
function isKeyword(keywords: RegExp): Test {
  return ({ text, before, after }) =>
    keywords.exec(text)?.[0] === text && /\s["']?$/.test(before) && /^["']?(?:\s|$)/.test(after)
      ? text
      : undefined;
}

/** The first pattern of an ACL would be taken for one of its flags. */
const flag: Test = ({ text, before }) =>
  text[0] === '-' && /(?:^\s*acl\s+\S+|\s\{)\s+\S+(?:\s+-[mfu]\s+\S+|\s+-[inM])*\s+["']?$/.test(before)
    ? '-'
    : undefined;

const hexEscape = (char: string): string => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`;
const ESCAPED = /[^\x20-\x7e\x80-\uffff]|["'\\]/g;

function placeOf(quote: string, reading: Reading): Place {
  const inWord = READINGS[reading];
  const encoded = ({ text }: Spot): string =>
    (reading === 'format' ? text.replaceAll('%', '%%') : text).replace(ESCAPED, (char) => {
      const code = /["'\\]/.test(char) ? `\\${char}` : hexEscape(char);
      return quote === "'" ? `'${code}'` : code;
    });
  const keywords =
    reading === 'condition' ? AMONG_NAMES : reading === 'pattern' ? IN_CONDITION : BEGINS_CONDITION;
  const keyword = isKeyword(reading === 'pattern' ? /\}/ : keywords);
  const cannotHold = [/\0/, breaksHeader(), keyword, flag, ...(reading === 'format' ? [] : inWord)];
  if (quote !== '') {
    const refuses = [quote === '"' ? /["$]|\\(?=[ #'\\tnrx]|$)/ : /'/, ...ONE_LINE, keyword, ...inWord];
    const escapeQuoted = (spot: Spot): string =>
      quote === '"' ? encoded(spot).replaceAll('$', '\\$') : encoded(spot);
    return { name: 'between quotes', refuses, escape: escapeQuoted, cannotHold };
  }
  // An encoder's input may have had each `%` doubled.
  const inEncoded = withinQuotes([
    ...ONE_LINE,
    keyword,
    (spot) => findSyntax(inWord, { ...spot, text: spot.text.replaceAll('%%', '') }),
  ]);
  const inDouble = [/\$/, otherEscape('"tnr'), inEncoded, breaksHeader(otherEscape('"t'))];
  return {
    name: 'outside of quotes',
    refuses: [/["'#]|\\(?=[ \\tnrx]|$)/, ...ONE_LINE, splitsWord, hasKeyword(keywords), ...inWord],
    encoders: {
      shquote: [keyword, inEncoded],
      squote: [withinQuotes([/'/]), inEncoded],
      quote: inDouble,
      toJson: [/^[^"\d]/, ...inDouble],
    },
    escape: (spot) => encoded(spot).replace(/[ #]/g, '\\$&') || "''",
    cannotHold,
    takesStatements: true,
  };
}

/** HAProxy rejects a line with more words. */
const MAX_WORDS = 64;

function readingAfter(words: readonly string[]): Reading {
  if (words.includes('if') || words.includes('unless'))
    return words.findLastIndex((word) => /^!*\{$/.test(word)) > words.lastIndexOf('}')
      ? 'pattern'
      : 'condition';
  const before = words.map((word) => word.replaceAll(' ', '_') || '_').join(' ');
  if (BEFORE_FORMAT.test(before)) return 'format';
  return BEFORE_UNKNOWN.test(before) ? 'unknown' : 'literal';
}

function lex(text: string, assign: Assign): void {
  const places: Record<string, Place> = {};
  for (let first = text.indexOf('\0'); first >= 0;) {
    const start = text.lastIndexOf('\n', first) + 1;
    const end = text.indexOf('\n', first) + 1 || text.length + 1;
    const line = text.slice(start, end - 1);
    // The template's own `\x00` isn't a value.
    const { words, quotes } = tokenize(line.replaceAll('\\x00', '\\x01'));
    let at = -1;
    let quotesBefore = 0;
    for (const [index, word] of words.entries()) {
      if (!word.includes('\0')) continue;
      const ofWord = index < MAX_WORDS ? readingAfter(words.slice(0, index)) : 'unknown';
      const hasCalls = /^[\w.,\0-]+\(|%\[/.test(word);
      let reading = ofWord;
      for (const [token] of word.matchAll(/[\0()]/g)) {
        if (token !== '\0') {
          reading = hasCalls && token === '(' ? 'call' : ofWord;
          continue;
        }
        at = line.indexOf('\0', at + 1);
        while ((quotes[quotesBefore] ?? at) < at) quotesBefore++;
        const quote = quotesBefore % 2 === 0 ? '' : line.charAt(quotes[quotesBefore - 1] ?? 0);
        places[quote + reading] ??= placeOf(quote, reading);
        assign(start + at + 1, places[quote + reading] as Place);
      }
    }
    assign(end, COMMENT);
    first = text.indexOf('\0', end);
  }
}

export const haproxy: Grammar = {
  harmless: new RegExp(`^(?!(?:if|unless|[oO][rR])$)${WORD_OR_ADDRESS.source}`),
  lex,
};

/** Finds the start of a value that HAProxy drops or takes for a comment, if the text before it matches `start`. */
function dropped(start: RegExp, syntax: RegExp): Test {
  return ({ text, before }) => (start.test(before) ? syntax.exec(text)?.[0] : undefined);
}
const START_OF_LINE = dropped(/^[ \t\0]*$/, /^[ \t#]/);

export const haproxyMap: Grammar = {
  harmless: WORD_OR_ADDRESS,
  lex: patternLexer(
    {
      name: "in a map's value",
      refuses: [...ONE_LINE, dropped(/^\s*\S+[ \t][ \t\0]*$/, /^[ \t]/), lastSpace(/^[ \t\0]*$/)],
    },
    /^[ \t]*(?:(#.*)|(\S+))/gm,
    COMMENT,
    { name: "in a map's key", refuses: [/[ \t]/, ...ONE_LINE, START_OF_LINE], takesStatements: true },
  ),
};

export const haproxyList = uniform(WORD_OR_ADDRESS, {
  name: 'in a list of patterns',
  refuses: [...ONE_LINE, START_OF_LINE],
  takesStatements: true,
});
