import {
  asList,
  DOUBLE_QUOTED,
  isJoined,
  jsonString,
  notOneValue,
  QUOTES_WHOLE,
  SCALAR,
  STRING,
} from './json.ts';
import {
  type Assign,
  COMMENT,
  CONTROL,
  type Grammar,
  ONE_LINE,
  otherEscape,
  type Place,
  type Test,
  withinQuotes,
} from './place.ts';

const LITERAL: Place = { name: 'between single quotes', refuses: [/'/, ...ONE_LINE], ifQuoted: STRING };
/** A line break directly after the opening quotes is dropped. */
const firstBreak: Test = ({ text, before }) =>
  /(?:"""|''')\0*$/.test(before) ? /^\r?\n/.exec(text)?.[0] : undefined;
/** By their first three characters, or else by their first. */
const TOKENS: Readonly<Record<string, Place>> = {
  '"""': { ...STRING, refuses: [/["\\\r]/, CONTROL, firstBreak] },
  "'''": { ...LITERAL, refuses: [/['\r]/, CONTROL, firstBreak] },
  '"': STRING,
  "'": LITERAL,
  '#': COMMENT,
};

const whole: Test = (spot) =>
  isJoined(spot) && !/\.\s*$/.test(spot.before) && spot.after[0] !== '.' ? spot.text.charAt(0) : undefined;
const QUOTED = [whole, CONTROL, otherEscape('"bfnrtuU')];
const ENCODERS = {
  quote: QUOTED,
  squote: [whole, withinQuotes(LITERAL.refuses)],
  shquote: [whole, withinQuotes(LITERAL.refuses)],
};
const ONE_VALUE =
  /^(?:true|false|[+-]?(?:inf|nan|(?:0|[1-9](?:_?\d)*)(?:\.\d+)?(?:[eE][+-]?\d+)?)|0x[\da-fA-F]+|0o[0-7]+|0b[01]+|\d{4}-\d\d-\d\d(?:[T ][\d:.]+(?:Z|[+-][\d:]+)?)?|\d\d:\d\d:[\d.]+|"[^"\\]*"|'[^']*')$/;

const STRINGS = new RegExp(`${DOUBLE_QUOTED}?`, 'g');

const VALUE: Place = {
  name: 'outside of quotes',
  refuses: [notOneValue((spot) => ONE_VALUE.test(spot.text) || asList(spot) !== undefined), ...ONE_LINE],
  // TOML writes a map in another way than JSON, and has no null.
  encoders: {
    ...ENCODERS,
    toJson: [...QUOTED, ({ text }) => /\{|null/.exec(text.replace(STRINGS, ''))?.[0]],
  },
  ...QUOTES_WHOLE,
};
const NAME: Place = {
  name: 'in a name',
  refuses: [/[^\w-]/],
  encoders: { ...ENCODERS, toJson: [/^[^"]/, ...QUOTED] },
  escape: (spot) => (/^[\w-]+$/.test(spot.text) ? spot.text : jsonString(spot)),
  cannotHold: [
    /\p{Cs}/u,
    ({ text, before, after }) =>
      /[\w\0-]/.test(before.slice(-1) + after.charAt(0)) ? /[^\w-]|^$/.exec(text)?.[0] : undefined,
  ],
  ifQuoted: STRING,
};
const STATEMENT: Place = {
  ...NAME,
  encoders: {
    ...NAME.encoders,
    toTOML: [({ text, before, after }) => ((before + after).trim() === '' ? undefined : text.charAt(0))],
  },
  takesStatements: true,
};

const TOKEN = new RegExp(
  String.raw`#.*|"""(?:\\[^]|[^"\\]+|"(?!""))*"{0,5}|'''[^]*?'{3,5}|${DOUBLE_QUOTED}|'[^'\n]*'|[[\]{}=,\n]|$`,
  'g',
);

function lex(text: string, assign: Assign): void {
  /** The open arrays and inline tables. */
  const open: string[] = [];
  let place = STATEMENT;
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    assign(index, place);
    assign(index + token.length, TOKENS[token.slice(0, 3)] ?? TOKENS[token.charAt(0)] ?? place);
    if (token === '{' || (token === '[' && place === VALUE)) open.push(token);
    else if (token === '}' || token === ']') open.pop();
    if (token === '=' || token === '}') place = VALUE;
    else if (token === '\n' && open.length === 0) place = STATEMENT;
    else if ((token === '{' || token === ',') && open.at(-1) === '{') place = NAME;
  }
}

export const toml: Grammar = {
  harmless: SCALAR,
  emptyMatters: /=[ \t]*\0[ \t]*(?:[,}#\r\n]|$)|[[,]\s*\0\s*,/,
  lex,
};
