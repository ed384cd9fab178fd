// A place is a kind of position in a file, such as "between double quotes in nginx". Each syntax has a lexer that finds
// the place of every value, and each place says which texts the file's reader takes literally there.

/** A value with the rest of its line, in which each other value that needs a check is a NUL. */
export interface Spot {
  readonly text: string;
  readonly before: string;
  readonly after: string;
  /** How the value's statement begins, which may be on an earlier line. Empty unless the lexer knows it. */
  readonly statement?: string;
  /** The number of spaces that `indent` has put after each line break of the text. */
  readonly indent: number;
}

/** Finds the part of a value that the reader wouldn't take literally. */
export type Test = RegExp | ((spot: Spot) => string | undefined);

export type Encoder = 'quote' | 'squote' | 'shquote' | 'html' | 'js' | 'toJson' | 'toYaml' | 'toTOML';

export interface Place {
  /** Follows "is syntax" in an error. */
  readonly name: string;
  readonly refuses: readonly Test[];
  /** Replaces `refuses` for the results of the encoders that suit this place. */
  readonly encoders?: Partial<Record<Encoder, readonly Test[]>>;
  /** Returns the text that the reader decodes to the value. Without it, `escape` changes nothing here. */
  readonly escape?: (spot: Spot) => string;
  /** What even `escape` can't write here; by default `refuses`. */
  readonly cannotHold?: readonly Test[];
  /** Set for a part of a word that can only be quoted as a whole: the place that the value would have then. */
  readonly ifQuoted?: Place;
  /** Whether the reader takes the CR of a line break for a part of the value. */
  readonly keepsCr?: boolean;
  /** Whether a statement may begin here. */
  readonly takesStatements?: boolean;
}

/** Gives a place to the values before the offset `end` that have none yet, and the offset of their statement. */
export type Assign = (end: number, place: Place, statementStart?: number) => void;

export interface Grammar {
  /** Matches texts that mean themselves in every place. Output that has only such values isn't lexed. */
  readonly harmless: RegExp;
  /** Matches the text around an empty value, which is a NUL, where it needs a check. */
  readonly emptyMatters?: RegExp;
  /** Gets the output with a NUL for each other value, so that no value can mislead it. */
  lex(text: string, assign: Assign): void;
}

export function findSyntax(tests: readonly Test[], spot: Spot): string | undefined {
  for (const test of tests) {
    const found = test instanceof RegExp ? test.exec(spot.text)?.[0] : test(spot);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Names, numbers, paths and IP addresses. The first alternative is the common one, and the fastest. */
export const WORD_OR_ADDRESS = /^(?:[\w./:]*|\[[\da-f:]+\]:\d+|[\w/]+(?:[.:-][\w/]+)*)$/;

export const BREAK = /[\r\n]/;
/** Control characters besides a tab and a line break, noncharacters, and what some readers take for a line break. */
export const CONTROL = /[^\t\n\r\x20-\x7e\xa0-\u2027\u202a-\ufffd]|\r(?!\n)/;
export const NOT_UTF8 = /\p{Cs}/u;
export const ONE_LINE = [BREAK, CONTROL];

export const COMMENT: Place = { name: 'in a comment', refuses: ONE_LINE };
/** For places whose rules confetd doesn't follow, and for the text after a syntax error. */
export const CODE: Place = { name: 'in this place', refuses: [/[^\w./:-]|--/] };

/** A line break would begin another header of a request or response, even if the file has it as an escape. */
export function breaksHeader(lineBreak: Test = BREAK): Test {
  return (spot) =>
    /[_.-]headers?\b|\b(?:hdr|redirect|rewrite|return 30\d)\b/.test(`${spot.statement ?? ''} ${spot.before}`)
      ? findSyntax([lineBreak], spot)
      : undefined;
}

/** Finds the white space at a value's end, where the text after it matches `end`. */
export function lastSpace(end: RegExp): Test {
  return ({ text, after }) => (end.test(after) ? /[ \t]/.exec(text.slice(-1))?.[0] : undefined);
}

/** Finds an escape whose letter isn't in `known`, which is the content of a character class. */
export function otherEscape(known: string): Test {
  const pattern = new RegExp(`\\\\[^${known}]`);
  return ({ text }) => pattern.exec(text.replaceAll('\\\\', '_'))?.[0];
}

/** Applies tests to the text between the quotes that an encoder has added. */
export function withinQuotes(tests: readonly Test[]): Test {
  return (spot) => findSyntax(tests, { ...spot, text: spot.text.slice(1, -1) });
}

/** Spaces may separate arguments, but not split a word that the template has begun or goes on with. */
export const splitsWord: Test = ({ text, before, after }) => {
  const [joinsLeft, joinsRight] = [/[^\s;{(]/.test(before.slice(-1)), /^[^\s;{)]/.test(after)];
  // In `listen 80{{x}};`, a value that begins with a space adds arguments, and leaves the word whole.
  const splitsLeft = joinsLeft && (joinsRight ? /\s/ : /^\S+\s+\S/).test(text);
  const splitsRight = joinsRight && (/^["'#}\0]/.test(after) ? /\s/ : /\S\s+\S|\n/).test(text);
  return splitsLeft || splitsRight ? /\s/.exec(text)?.[0] : undefined;
};

/** A grammar that has only one place. */
export function uniform(harmless: RegExp, place: Place): Grammar {
  return { harmless, lex: (text, assign) => assign(text.length, place) };
}

/** A lexer whose pattern has one group for each of `places`. */
export function patternLexer(outside: Place, pattern: RegExp, ...places: Place[]): Grammar['lex'] {
  return (text, assign) => {
    for (const match of text.matchAll(pattern)) {
      assign(match.index, outside);
      assign(match.index + match[0].length, places.find((_, at) => match[at + 1] !== undefined) ?? outside);
    }
    assign(text.length, outside);
  };
}

/** Writes a character as `\u` and four digits. */
export function unicodeEscape(char: string): string {
  return `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
