import { shellQuote } from '../../lib/text/index.ts';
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
} from './place.ts';

const NUL = [/\0/];
/** A space may separate arguments. In an assignment, the words after it would run as a command. */
const splitsWord: Test = ({ text, before, after }) =>
  /[^\s(]/.test(before.slice(-1)) || /^[^\s;)]/.test(after) ? / /.exec(text)?.[0] : undefined;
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
  keepsCr: true,
};
const COMMAND: Place = { ...WORD, takesStatements: true };
/** A shell expands no patterns in an assignment, and `~` only at its start or after a colon. */
const ASSIGNED: Place = {
  ...WORD,
  refuses: [
    /[^\w@%+=:,./ ?*[\]{}!^~\xa1-\uffff-]/,
    ({ text, before }) => /(?<=^=|[:\0])~/.exec(before.slice(-1) + text)?.[0],
    CONTROL,
    splitsWord,
  ],
};
/** bash expands braces in the arguments of `export` and its like. */
const DECLARED: Place = { ...WORD, refuses: [...ASSIGNED.refuses, /[{}]/] };
export const UNQUOTED = [WORD, COMMAND, ASSIGNED, DECLARED];
export const DOUBLE: Place = {
  name: 'between double quotes',
  refuses: [/["$`]|\\(?=[\\\n]|$)/, CONTROL],
  escape: ({ text }) => text.replace(/["$`\\]/g, '\\$&'),
  cannotHold: NUL,
};
export const SINGLE: Place = {
  name: 'between single quotes',
  refuses: [/'/, CONTROL],
  escape: ({ text }) => text.replaceAll("'", "'\\''"),
  cannotHold: NUL,
};

/** The quotes in a default, as in `${PORT:-80}`, and in backticks follow rules of their own. */
const NESTED: Place = { ...CODE, refuses: WORD.refuses };

function hereDocument(lastLine: string, isLiteral: boolean, dropsTabs: boolean): Place {
  // Another value on the line may begin or complete the line that ends the document.
  const ends: Test = ({ text, before, after }) => {
    const near = before.slice(Math.max(0, before.lastIndexOf('\0'))) + text + after.replace(/\0.*/, '\0');
    return near
      .split('\n')
      .find((line) => {
        const known = line.replace(dropsTabs ? /\0\t*|^\t+/g : /\0/g, '');
        return line.includes('\0') ? known !== '' && lastLine.includes(known) : known === lastLine;
      })
      ?.replaceAll('\0', '');
  };
  const cannotHold = [/\0/, ends, ...(dropsTabs ? [/(?<![^\n])\t/] : [])];
  const name = 'in a here-document';
  if (isLiteral) return { name, refuses: [CONTROL, ...cannotHold], cannotHold };
  const refuses = [/[$`]|\\(?=[\\\n]|$)/, CONTROL, ...cannotHold];
  return { name, refuses, escape: ({ text }) => text.replace(/[$`\\]/g, '\\$&'), cannotHold };
}

/** Expansions and escapes, in which a value would be a part of the code. */
const EXPANSION = String.raw`\\[^]|\$\(\(.*?\)\)|\$\{[^}]*\}|\$\0|\x60[^\x60]*\x60`;
const IN_DOCUMENT = new RegExp(String.raw`${EXPANSION}|\$\((?:[^()]|\([^()]*\))*\)+`, 'g');
const QUOTED_TOKEN = new RegExp(String.raw`${EXPANSION}|\$\(|"`, 'g');
/** The `=` of an assignment that begins a command, or follows a few others. The group is a word such as `export`. */
const ASSIGNMENT = String.raw`=(?<=(?:(?<!\\\r?\n)^|[;&|])[ \t]*(?:(?:then|else|do) +)?((?:export|readonly|local|declare|typeset)(?: +-\w+)* +)?(?:\w+=[^\s"']* +){0,9}[\w\0]+=)`;
const TOKEN = new RegExp(
  String.raw`${EXPANSION}|\(\(.*?\)\)|\$?\(|[)"\n]|\$'(?:\\[^]|[^'\\])*'|'[^']*'|(?<=^|[\s;&|(])#.*|(?<!<)<<(-?)[ \t]*(["'\\]?)([\w.!@%-]+)["']?|(?<=^|[\s;(])(?:case(?=\s.*\sin\b)|esac\b)|${ASSIGNMENT}`,
  'gm',
);

function placeOf(token: string): Place {
  if (/^(?:\$\{\w+:?[-=+?]|`|\$\((?!\())/.test(token)) return NESTED;
  return token[0] === '#' ? COMMENT : token[0] === "'" ? SINGLE : CODE;
}

function lex(text: string, assign: Assign): void {
  const open: string[] = [];
  const documents: RegExpExecArray[] = [];
  /** Set until the word of an assignment ends. */
  let assignment: Place | undefined;
  for (let at = 0; at < text.length;) {
    const isQuoted = open.at(-1) === '"';
    const pattern = isQuoted ? QUOTED_TOKEN : TOKEN;
    pattern.lastIndex = at;
    const match = pattern.exec(text);
    const next = match?.index ?? text.length;
    const isCommand = open.every((word) => word === 'case');
    if (assignment !== undefined && !isQuoted) {
      const length = text.slice(at, next + 1).search(/[\s;&|<>()]/);
      assign(length < 0 ? next : at + length, isCommand ? assignment : WORD);
      if (length >= 0) assignment = undefined;
    }
    assign(next, isQuoted ? DOUBLE : isCommand ? COMMAND : WORD);
    if (match === null) return;
    const [token] = match;
    at = match.index + token.length;
    if (token === ')' && open.at(-1) === 'case') continue;
    if (token === ')' || token === 'esac' || (token === '"' && isQuoted)) open.pop();
    else if (/^(?:\$?\(|"|case)$/.test(token)) open.push(token);
    else if (token === '=') assignment = match[4] === undefined ? ASSIGNED : DECLARED;
    else if (token.startsWith('<<')) documents.push(match);
    else if (token !== '\n') assign(at, placeOf(token));
    else
      for (const [, dash, quote, word = ''] of documents.splice(0)) {
        const last = new RegExp(`^${dash && '\\t*'}${word.replaceAll('.', '\\.')}$`, 'm');
        const end = last.exec(text.slice(at));
        const place = hereDocument(word, quote !== '', dash !== '');
        const body = text.slice(at, end === null ? undefined : at + end.index);
        for (const { index, 0: code } of quote === '' ? body.matchAll(IN_DOCUMENT) : []) {
          assign(at + index, place);
          assign(at + index + code.length, placeOf(code));
        }
        at += body.length + (end?.[0].length ?? 0);
        assign(at, place);
      }
  }
}

/** A harmless text begins with a digit, because a word may end a here-document or a `case`. */
export const shell: Grammar = { harmless: /^(?:\d[\w.:]*)?$/, lex };
