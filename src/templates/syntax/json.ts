// JSON, and its strings and lists, which YAML and TOML share.
import { parseJson } from '../../lib/text/index.ts';
import {
  COMMENT,
  CONTROL,
  type Grammar,
  NOT_UTF8,
  ONE_LINE,
  otherEscape,
  type Place,
  patternLexer,
  type Spot,
  type Test,
  unicodeEscape,
} from './place.ts';

export const DOUBLE_QUOTED = String.raw`"[^"\\]*(?:\\[^][^"\\]*)*"`;
/** Any other value without quotes may be invalid. */
export const SCALAR = /^(?:0|[1-9]\d*|true|false)$/;

/** Writes a text as a string that JSON, YAML and TOML read alike. */
export function jsonString({ text }: Spot): string {
  return JSON.stringify(text).replace(/[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g, unicodeEscape);
}

/** `js` writes some characters with five or six digits, of which the readers take four. */
export const LONG_ESCAPE = /\\u[1-9A-F][\dA-F]{4}/;

export const STRING: Place = {
  name: 'between double quotes',
  refuses: [/["\\]/, ...ONE_LINE],
  encoders: { js: [otherEscape('"u'), LONG_ESCAPE, CONTROL] },
  escape: (spot) => jsonString(spot).slice(1, -1),
  cannotHold: [NOT_UTF8],
};

const ITEM = String.raw` *(?:"[^"\\]*"|'[^']*'|-?(?:0|[1-9]\d*)(?:\.\d+)?) *`;
const ITEMS = new RegExp(`^(?:${ITEM}(?:,${ITEM})*)?$`);

/** Returns the value as a list, if it is one of quoted texts or numbers in its own brackets or the template's. */
export function asList({ text, before, after }: Spot): string | undefined {
  const list = /\[\s*$/.test(before) && /^\s*\]/.test(after) ? `[${text}]` : text;
  return /^\[.*\]$/.test(list) && ITEMS.test(list.slice(1, -1)) ? list : undefined;
}

/** Refuses a text that isn't one value. Digits may continue a number that the template has begun. */
export function notOneValue(isValue: (spot: Spot) => boolean): Test {
  return (spot) => {
    if (!isJoined(spot) ? isValue(spot) : /^\d+$/.test(spot.text)) return undefined;
    return /[^\w\s]/.exec(spot.text)?.[0] ?? '';
  };
}

export function isJoined({ before, after }: Spot): boolean {
  return /[\w.+"'\0-]/.test(before.slice(-1) + after.charAt(0));
}

/** A string can't be a part of another token. */
export const QUOTES_WHOLE = {
  escape: jsonString,
  cannotHold: [NOT_UTF8, (spot) => (isJoined(spot) ? spot.text.charAt(0) : undefined)],
  ifQuoted: STRING,
} satisfies Partial<Place>;

export function isJson(text: string): boolean {
  return parseJson(text) !== undefined;
}

export const json: Grammar = {
  harmless: SCALAR,
  emptyMatters: /[:,]\s*\0\s*(?:[,}\]]|\/[/*])|\[\s*\0\s*,/,
  lex: patternLexer(
    {
      name: 'outside of quotes',
      refuses: [notOneValue((spot) => isJson(spot.text) || isJson(asList(spot) ?? ''))],
      ...QUOTES_WHOLE,
    },
    new RegExp(String.raw`(${DOUBLE_QUOTED})|(//.*)|(/\*[^]*?\*/)`, 'g'),
    { ...STRING, refuses: [...STRING.refuses, /\t/] },
    COMMENT,
    { ...COMMENT, refuses: [/\*\/|\*$|^\//, CONTROL] },
  ),
};
