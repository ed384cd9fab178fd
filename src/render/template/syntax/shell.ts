import { shellQuote } from '../../../lib/text/index.js';
import {
  type Assign,
  CODE,
  COMMENT,
  CONTROL,
  type Grammar,
  otherEscape,
  type Place,
  type Test,
  withinQuotes,
} from './place.js';

const NUL = [/\0/];
/** In an assignment, the words after a space would run as a command. */
const splitsWord: Test = ({ text, before, after }) =>
  text.includes(' ') &&
  !(/\S\s+$/.test(before) && !/=\S*\s+$|\bexport\s/.test(before) && /^(?:[\s;)]|$)/.test(after))
    ? ' '
    : undefined;
const IN_DOUBLE = [/[$`]/, otherEscape('"')];

const WORD: Place = {
  name: 'outside of quotes',
  refuses: [/[^\w@%+=:,./ \xa1-\uffff-]/, CONTROL, splitsWord],
  encoders: {
    shquote: [],
    squote: [withinQuotes([/['\0]/])],
    quote: IN_DOUBLE,
    toJson: [/^[^"\d]/, ...IN_DOUBLE],
  },
  escape: ({ text }) => shellQuote(text),
  cannotHold: NUL,
};
const COMMAND: Place = { ...WORD, takesStatements: true };
const DOUBLE: Place = {
  name: 'between double quotes',
  refuses: [/["$`]|\\(?=[\\\n]|$)/, CONTROL],
  escape: ({ text }) => text.replace(/["$`\\]/g, '\\$&'),
  cannotHold: NUL,
};
const SINGLE: Place = {
  name: 'between single quotes',
  refuses: [/'/, CONTROL],
  escape: ({ text }) => text.replaceAll("'", "'\\''"),
  cannotHold: NUL,
};

function hereDocument(last: RegExp, isLiteral: boolean, dropsTabs: boolean): Place {
  const cannotHold: Test[] = [
    /\0/,
    // Another value on the line may complete the word that ends the document.
    ({ text, before, after }) =>
      last.exec(before + text + after)?.[0] ??
      ((before + after).includes('\0') ? /\n/.exec(text)?.[0] : undefined),
    ...(dropsTabs ? [/^\t/m] : []),
  ];
  const name = 'in a here-document';
  if (isLiteral) return { name, refuses: [CONTROL, ...cannotHold], cannotHold };
  const refuses = [/[$`]|\\(?=[\\\n]|$)/, CONTROL, ...cannotHold];
  return { name, refuses, escape: ({ text }) => text.replace(/[$`\\]/g, '\\$&'), cannotHold };
}

/** Expansions and escapes, in which a value would be a part of the code. */
const EXPANSION = String.raw`\\[^]|\$\(\(.*?\)\)|\$\{[^}]*\}|\$\0|\x60[^\x60]*\x60`;
const QUOTED_TOKEN = new RegExp(String.raw`${EXPANSION}|\$\(|"`, 'g');
const TOKEN = new RegExp(
  String.raw`${EXPANSION}|\$?\(|[)"\n]|\$'(?:\\[^]|[^'\\])*'|'[^']*'|(?<=^|[\s;&|(])#.*|(?<!<)<<(-?)[ \t]*(["'\\]?)([\w-]+)["']?|(?<=^|[\s;(])(?:case(?=\s.*\sin\b)|esac\b)`,
  'gm',
);

function lex(text: string, assign: Assign): void {
  const open: string[] = [];
  const documents: RegExpExecArray[] = [];
  for (let at = 0; at < text.length; ) {
    const isQuoted = open.at(-1) === '"';
    const pattern = isQuoted ? QUOTED_TOKEN : TOKEN;
    pattern.lastIndex = at;
    const match = pattern.exec(text);
    assign(
      match?.index ?? text.length,
      isQuoted ? DOUBLE : open.every((word) => word === 'case') ? COMMAND : WORD,
    );
    if (match === null) return;
    const [token] = match;
    at = match.index + token.length;
    if (token === ')' && open.at(-1) === 'case') continue;
    if (token === ')' || token === 'esac' || (token === '"' && isQuoted)) open.pop();
    else if (/^(?:\$?\(|"|case)$/.test(token)) open.push(token);
    else if (token.startsWith('<<')) documents.push(match);
    else if (token !== '\n') assign(at, token[0] === '#' ? COMMENT : token[0] === "'" ? SINGLE : CODE);
    else
      for (const [, dash, quote, word] of documents.splice(0)) {
        const last = new RegExp(`^${dash && '\\t*'}${word}$`, 'm');
        const end = last.exec(text.slice(at));
        const place = hereDocument(last, quote !== '', dash !== '');
        const body = text.slice(at, end === null ? undefined : at + end.index);
        for (const { index, 0: code } of quote === ''
          ? body.matchAll(new RegExp(String.raw`${EXPANSION}|\$\(.*\)`, 'g'))
          : []) {
          assign(at + index, place);
          assign(at + index + code.length, CODE);
        }
        at += body.length + (end?.[0].length ?? 0);
        assign(at, place);
      }
  }
}

/** A harmless text begins with a digit, because a word may end a here-document or a `case`. */
export const shell: Grammar = { harmless: /^(?:\d[\w.:]*)?$/, lex };
