// Java's properties files.
import { LONG_ESCAPE } from './json.ts';
import {
  type Assign,
  COMMENT,
  type Grammar,
  NOT_UTF8,
  ONE_LINE,
  otherEscape,
  type Place,
  type Spot,
  type Test,
  unicodeEscape,
} from './place.ts';

/** Only ASCII is written, because readers differ in their encodings. */
function escaped({ text }: Spot, syntax: RegExp): string {
  return text.replace(syntax, '\\$&').replace(/[^ -~]/g, unicodeEscape);
}

/** White space at the start of a value or of a continued line is dropped, and so is a first separator. */
const dropped: Test = ({ text, before }) => {
  if (!/^\s*(?:\\.|[^\s=:\\])*\s*[=:]?[\s\0]*$/.test(before)) return undefined;
  return (/[=:]/.test(before) ? /^\s/ : /^[\s=:]/).exec(text)?.[0];
};

const NAME: Place = {
  name: 'in a name',
  refuses: [/[\s=:\\]|^[#!]/, ...ONE_LINE],
  escape: (spot) => escaped(spot, /[ =:\\#!]/g),
  cannotHold: [NOT_UTF8],
  takesStatements: true,
};
const VALUE: Place = {
  name: 'in a value',
  refuses: [/\\/, dropped, ...ONE_LINE],
  encoders: { js: [otherEscape('"\'u'), dropped, LONG_ESCAPE] },
  escape: (spot) => escaped(spot, /\\|^[ =:]/g),
  cannotHold: [NOT_UTF8],
};

/** A comment, or a name and the rest of its logical line. */
const ENTRY = /^([ \t\f]*)(?:([#!].*)|((?:\\\r?\n[ \t\f]*|\\.|[^\s=:\\]+)*)(?:\\\r?\n|\\.|[^\\\r\n]+)*)/gm;

function lex(text: string, assign: Assign): void {
  for (const { 0: entry, 1: space = '', 2: comment, 3: name = '', index } of text.matchAll(ENTRY)) {
    assign(index + space.length + name.length, NAME);
    assign(index + entry.length, comment === undefined ? VALUE : COMMENT);
  }
}

export const properties: Grammar = { harmless: /^(?:[\w/]+(?:[.-][\w/]+)*)?$/, lex };
