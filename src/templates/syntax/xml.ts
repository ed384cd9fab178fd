import {
  type Assign,
  CODE,
  COMMENT,
  CONTROL,
  type Grammar,
  NOT_UTF8,
  type Place,
  type Spot,
} from './place.ts';

const UNWRITABLE = [/[^\t\n\r\x20-\ufffd]/, NOT_UTF8];
const reference = (char: string): string => `&#${char.charCodeAt(0)};`;
const ENTITIES: Readonly<Record<string, string>> = { '<': '&lt;', '>': '&gt;', '&': '&amp;' };

/** `normalized` matches the white space that a reader would replace. */
function escaping(name: string, syntax: RegExp, normalized: RegExp, escaped: RegExp): Place {
  return {
    name,
    refuses: [syntax, normalized, CONTROL],
    encoders: { html: [normalized, CONTROL] },
    escape: ({ text }) => text.replace(escaped, (char) => ENTITIES[char] ?? reference(char)),
    cannotHold: UNWRITABLE,
  };
}

/**
 * Finds the character with which a value may help to form `]]>`, which ends CDATA and is illegal in text. In `before` and
 * `after`, `\0` stands for another value. That may supply the rest, so it counts as `]`, and after a `]` as `]>`.
 */
const findCdataEnd = ({ text, before, after }: Spot): string | undefined =>
  /[\]\0]{2}>|\]\0|\0\]?>/.test(before.slice(-2) + text + after.slice(0, 2))
    ? /[\]>]/.exec(text)?.[0]
    : undefined;

const PLAIN_TEXT = escaping('in the text of an element', /[<&]/, /\r/, /[<>&\r]|\]$/g);
const TEXT: Place = { ...PLAIN_TEXT, refuses: [...PLAIN_TEXT.refuses, findCdataEnd] };
const [DOUBLE, SINGLE] = [/["<&]/, /['<&]/].map((syntax) =>
  escaping('in an attribute', syntax, /[\t\n\r]/, /[<>&"'\t\n\r]/g),
);
const IN_COMMENT: Place = { ...COMMENT, refuses: [/--|-$|^-/, CONTROL] };
const CDATA: Place = {
  name: 'in CDATA',
  refuses: [findCdataEnd, /\r/, CONTROL],
  // CDATA has no escapes, so it is interrupted for a reference to a CR, or to what may be part of `]]>`.
  escape: ({ text }) => text.replace(/(?<=^\]?|\]\])>|\r|\]$/g, (char) => `]]>${reference(char)}<![CDATA[`),
  cannotHold: UNWRITABLE,
};

/** A comment, a CDATA section, or a tag, whose quoted attributes may contain `>`. A tag may lack its end. */
const MARKUP = /<!--.*?-->|<!\[CDATA\[.*?\]\]>|<(?:"[^"]*"|'[^']*'|[^<>"']+)*>?/gs;

/** Sees only the template's own text, with `\0` for each value, so no value can mislead it. */
function lex(text: string, assign: Assign): void {
  for (const { 0: markup, index } of text.matchAll(MARKUP)) {
    assign(index, TEXT);
    const section = markup.startsWith('<!--') ? IN_COMMENT : markup.startsWith('<![') ? CDATA : undefined;
    for (const { 0: value, index: at } of section ? [] : markup.matchAll(/"[^"]*"|'[^']*'/g)) {
      assign(index + at, NAME);
      assign(index + at + value.length, (value[0] === '"' ? DOUBLE : SINGLE) as Place);
    }
    assign(index + markup.length, section ?? NAME);
  }
  assign(text.length, TEXT);
}

const NAME: Place = { ...CODE, name: 'in a tag', refuses: [/[^\w.:-]/] };

export const xml: Grammar = { harmless: /^(?:\w+(?:[.:-]\w+)*)?$/, lex };
