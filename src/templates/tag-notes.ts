// Finds the tags that work with today's values, but will refuse one with punctuation, as after a password's rotation.
// No keys are needed: the text is read as if each branch were taken once.

import type { FileSyntax } from '../lib/syntax/index.ts';
import { isSecretName, positionAt, type TextPosition } from '../lib/text/index.ts';
import { checkValues } from './syntax/check.ts';
import type { Mark } from './syntax/marks.ts';
import type { Delimiters } from './types.ts';

export interface TagNote extends TextPosition {
  readonly message: string;
}

const HANDLEBARS_TAG = /\{\{~?!--.*?--~?\}\}|(?<!\\)\{\{[~\s]*(.*?)[~\s]*\}\}/gs;
const STRING = /"(?:\\.|[^"\\])*"|'[^']*'|`[^`]*`/g;
const COMMENT = /^(?:!|\/\*|$)/;
const PRINTS_NOTHING = /^(?:[#/^>]|(?:if|else|end|range|with|define|block|template|break|continue)\b)/;
const ASSIGNMENT = /^(\$\w*)\s*:?=\s*(.*)/s;
/** A call that returns what it reads or gets, with all its punctuation. */
const CALL = String.raw`(?:getv|getenv|env|key|default|required|trim)(?: +[\w.@$/"-]+)*`;
const PLAIN = new RegExp(String.raw`^(?:[\w.@$/[\]-]+|${CALL})(?: *\| *${CALL})*$`);
/** Any other text in quotes is a fallback or a message, and names nothing. */
const BEFORE_NAME = /\b(?:getv|getenv|env|key) +$/;
const ESCAPE = /(?:^\{?|[(|])\s*escape(?:\s|\)|$)/;
const PUNCTUATION = String.raw`a;"'$&<\ #: b`;

/** `delimiters` is undefined for Handlebars. */
export function tagNotes(
  text: string,
  syntax: FileSyntax,
  delimiters: Delimiters | undefined,
): readonly TagNote[] {
  const [left, right] = (delimiters ?? []).map((word) => RegExp.escape(word));
  const tags = delimiters
    ? new RegExp(`${left}(?:-\\s)?\\s*(.*?)\\s*(?:\\s-)?${right}`, 'gs')
    : HANDLEBARS_TAG;
  const notes: TagNote[] = [];
  const note = (offset: number, message: string): void => {
    notes.push({ ...positionAt(text, offset), message });
  };
  const parts: (string | Mark)[] = [];
  const variables = new Map<string, boolean>();
  let [before, end] = ['', 0];
  for (const { 0: tag, 1: code = '', index } of text.matchAll(tags)) {
    before += text.slice(end, index);
    // A raw tag has a third brace at both ends.
    end = index + tag.length + Number(code.startsWith('{'));
    if (COMMENT.test(code)) continue;
    if (syntax.isUnknown && ESCAPE.test(code.replace(STRING, '""')))
      note(
        index,
        `escape refuses most punctuation here, because the file's syntax is unknown: set syntax, or with "lines", let it change nothing`,
      );
    const [, variable, assigned = ''] = ASSIGNMENT.exec(code) ?? [];
    if (variable !== undefined) variables.set(variable, isPlainSecret(assigned, variables));
    if (variable !== undefined || PRINTS_NOTHING.test(code)) continue;
    if (!isPlainSecret(code, variables)) before += 'x';
    else {
      const origin = { position: index, pair: undefined };
      const value = {
        text: PUNCTUATION,
        source: PUNCTUATION,
        indent: 0,
        isIncluded: false,
        isArgument: false,
      };
      parts.push(before, { ...value, origin, kind: 'value' });
      before = '';
    }
  }
  const where = syntax.isEnvFile ? ' as the whole value, without quotes' : '';
  const cure = (delimiters ? '{{… | escape}}' : '{{escape …}}') + where;
  for (const { mark } of checkValues([...parts, before + text.slice(end)], syntax, delimiters !== undefined)
    .refusals)
    note(
      mark.origin.position as number,
      `this tag prints a secret, and will fail once that has punctuation (syntax ${syntax.name}): write ${cure}`,
    );
  return notes;
}

/** Whether an expression yields a secret unencoded. `variables` has the answer for each variable of Go. */
function isPlainSecret(code: string, variables: ReadonlyMap<string, boolean>): boolean {
  if (!PLAIN.test(code.replace(STRING, '""'))) return false;
  return code
    .replace(STRING, (text, at: number) => (BEFORE_NAME.test(code.slice(0, at)) ? text : ''))
    .split(/[\s"[\]|]+/)
    .some((name) => variables.get(name) ?? isSecretName(name));
}
