// Finds the tags that work with today's values, but will refuse one with punctuation, as after a password's rotation.
// No keys are needed: the text is read as if each branch were taken once.

import type { FileSyntax } from '../lib/syntax/index.ts';
import { isSecretName } from '../lib/text/index.ts';
import { checkValues } from './syntax/check.ts';
import type { Mark } from './syntax/marks.ts';
import type { Delimiters } from './types.ts';

export interface TagNote {
  readonly line: number;
  readonly column: number;
  readonly message: string;
}

const HANDLEBARS_TAG = /\{\{~?!--.*?--~?\}\}|(?<!\\)\{\{[~\s]*(.*?)[~\s]*\}\}/gs;
const STRING = /"(?:\\.|[^"\\])*"|'[^']*'|`[^`]*`/g;
const COMMENT = /^(?:!|\/\*|$)/;
const PRINTS_NOTHING =
  /^(?:[#/^>]|(?:if|else|end|range|with|define|block|template|break|continue)\b|\$\w*\s*:?=)/;
/** A name, or a call that returns what it has read. */
const PLAIN = /^(?:[\w.@$/[\]-]+|(?:getv|getenv|env|key|default|required)(?: +[\w.@$/"-]+)+)$/;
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
    const lines = text.slice(0, offset).split('\n');
    notes.push({ line: lines.length, column: (lines.at(-1)?.length ?? 0) + 1, message });
  };
  const parts: (string | Mark)[] = [];
  let [before, end] = ['', 0];
  for (const { 0: tag, 1: code = '', index } of text.matchAll(tags)) {
    before += text.slice(end, index);
    // A raw tag has a third brace at both ends.
    end = index + tag.length + Number(code.startsWith('{'));
    if (COMMENT.test(code)) continue;
    const bare = code.replace(STRING, '""');
    if (syntax.isUnknown && ESCAPE.test(bare))
      note(
        index,
        `escape refuses most punctuation here, because the file's syntax is unknown: set syntax, or with "lines", let it change nothing`,
      );
    if (PRINTS_NOTHING.test(code)) continue;
    if (!PLAIN.test(bare) || !code.split(/[\s"[\]]+/).some(isSecretName)) before += 'x';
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
  const cure = delimiters ? '{{… | escape}}' : '{{escape …}}';
  for (const { mark } of checkValues([...parts, before + text.slice(end)], syntax, delimiters !== undefined)
    .refusals)
    note(
      mark.origin.position as number,
      `this tag prints a secret, and will fail once that has punctuation (syntax ${syntax.name}): write ${cure}`,
    );
  return notes;
}
