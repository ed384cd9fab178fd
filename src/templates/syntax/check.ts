// Finds the place of each value in a finished output, and tests whether the file's reader takes the value literally there.
import type { FileSyntax } from '../../lib/syntax/index.ts';
import { type Phrase, phrase, plain } from '../phrase.ts';
import { fitsEnvFile } from './env-file.ts';
import { grammarOf } from './grammars.ts';
import type { Mark } from './marks.ts';
import { CODE, type Encoder, findSyntax, type Place, type Spot } from './place.ts';

/** The length of the text around a value that its test can see. */
const CONTEXT_LENGTH = 200;

/** Readers disagree on where such a file's lines and comments end. */
const AFTER_LONE_CR: Place = { ...CODE, name: 'in a file whose lines end with a lone CR' };

export interface Refusal {
  readonly mark: Mark;
  readonly place: Place;
  readonly spot: Spot;
  /** The part of the value that would be syntax. */
  readonly found: string;
  /** Whether the value is alone on its line, where a statement may begin. */
  readonly isStatement: boolean;
}

/**
 * Returns the real text of the parts of a marked output, which is only valid if there are no refusals. With
 * `allowsSnippets`, a value that stands for whole statements is raw: templates for confd have no other way to say so.
 */
export function checkValues(
  parts: readonly (string | Mark)[],
  syntax: FileSyntax,
  allowsSnippets: boolean,
): { readonly text: string; readonly refusals: readonly Refusal[] } {
  const grammar = grammarOf(syntax);
  // By default, an empty value only matters where it leaves the character before it to be read as an indicator.
  const { emptyMatters = /[:?-]\0/ } = grammar;
  const isChecked = (mark: Mark, at: number): boolean => {
    if (mark.text !== '' || mark.kind === 'escape') return true;
    const [before, after] = [parts[at - 1] as string, parts[at + 1] as string];
    const nextValue = at + 2 < parts.length ? '_' : '';
    return emptyMatters.test(
      `${before.slice(-CONTEXT_LENGTH)}\0${after.slice(0, CONTEXT_LENGTH)}${nextValue}`,
    );
  };
  const values: { readonly at: number; readonly offset: number; place?: Place; start?: number }[] = [];
  let skeleton = '';
  const texts = parts.map((part, at) => {
    if (typeof part === 'string') skeleton += part;
    else if (isChecked(part, at)) {
      values.push({ at, offset: skeleton.length });
      skeleton += '\0';
    }
    return typeof part === 'string' ? part : part.text;
  });
  let next = 0;
  if (!['lines', 'none'].includes(syntax.name) && skeleton.includes('\r') && !skeleton.includes('\n'))
    for (const value of values) value.place = AFTER_LONE_CR;
  else if (values.length > 0)
    grammar.lex(skeleton, (end, place, start) => {
      for (let value = values[next]; value !== undefined && value.offset < end; value = values[++next]) {
        value.place = place;
        value.start = start ?? value.offset;
      }
    });

  // A key may hold a whole file.
  const isWholeFile = allowsSnippets && /^[\s\0]*$/.test(skeleton) && !/\0[ \t]+\0/.test(skeleton);
  const refusals: Refusal[] = [];
  let [lineStart, lineEnd] = [0, -1];
  for (const { at, offset, place = CODE, start = offset } of values) {
    const mark = parts[at] as Mark;
    if (mark.kind === 'raw') continue;
    if (offset > lineEnd) {
      lineStart = skeleton.lastIndexOf('\n', offset) + 1;
      lineEnd = (skeleton.indexOf('\n', offset) + 1 || skeleton.length + 1) - 1;
      if (skeleton[lineEnd - 1] === '\r') lineEnd--;
    }
    const before = skeleton.slice(Math.max(lineStart, offset - CONTEXT_LENGTH), offset);
    const after = skeleton.slice(offset + 1, Math.min(lineEnd, offset + CONTEXT_LENGTH));
    const statement = skeleton.slice(start, Math.min(offset, start + CONTEXT_LENGTH));
    const spot = { text: mark.text, before, after, statement, indent: mark.indent };
    const isStatement =
      (isWholeFile || place.takesStatements === true) &&
      /^[ \t]*\0*[ \t]*$/.test(before + after) &&
      !/\\\r?\n$/.test(skeleton.slice(Math.max(0, lineStart - 3), lineStart));
    const isSnippet = isStatement && allowsSnippets && mark.kind !== 'escape';
    if (isSnippet && mark.kind !== 'mixed') continue;
    // Statements that the template has built around values pass if these values do.
    const tested = isSnippet ? { ...spot, text: mark.source } : spot;
    const found = mark.kind === 'escape' ? unescapable(place, spot) : syntaxIn(place, tested, mark.kind);
    if (found !== undefined) refusals.push({ mark, place, spot, found, isStatement });
    else if (mark.kind === 'escape') texts[at] = place.escape?.(spot) ?? mark.text;
  }
  return { text: texts.join(''), refusals };
}

function syntaxIn(place: Place, spot: Spot, kind: Mark['kind']): string | undefined {
  // The line break that `echo` adds does no harm where the template's line ends anyway.
  const endsLine = spot.text.includes('\n') && spot.after.trim() === '';
  const tested = endsLine
    ? {
        ...spot,
        text: spot.text.replace(new RegExp(`${place.keepsCr ? '' : '\r?'}\n {0,${spot.indent}}$`), ''),
      }
    : spot;
  const encoded = place.encoders?.[kind as Encoder];
  if (encoded !== undefined && !followsBackslash(spot)) return findSyntax(encoded, tested);
  return tested.text === '' && !/[:?-]$/.test(spot.before) && spot.text !== ''
    ? undefined
    : findSyntax(place.refuses, tested);
}

function unescapable(place: Place, spot: Spot): string | undefined {
  const isPlain = place.escape !== undefined && followsBackslash(spot) && place.escape(spot) !== spot.text;
  return findSyntax(isPlain ? [/^.?/s] : (place.cannotHold ?? place.refuses), spot);
}

/** Whether the template has a backslash that would take the first character of an encoding for its own. */
function followsBackslash({ before }: Spot): boolean {
  return before.endsWith('\\') && /(?<!\\)(?:\\\\)*\\$/.test(before);
}

/** Says what is wrong, and names the cures that work in that place. */
export function describeRefusal(refusal: Refusal, syntax: FileSyntax, language: 'handlebars' | 'go'): Phrase {
  const { mark, place, found } = refusal;
  const what = mark.text === '' ? phrase`${'is empty'}` : phrase`has ${nameOf(found)}`;
  const problem = mark.kind === 'escape' ? "escape can't write" : 'would be read as syntax';
  const where = `${problem} ${place.name} (syntax ${syntax.name}, because ${syntax.reason})`;
  const forDocker = syntax.isEnvFile ? '; if docker run --env-file reads it, set syntax = "lines"' : '';
  return phrase`the value ${what}, which ${plain(where)}: ${plain(cureOf(refusal, syntax, language) + forDocker)}`;
}

function nameOf(found: string): string {
  if (/^\r?\n|^\r$/.test(found)) return 'a line break';
  if (found === '') return 'a bare word';
  if (found === ' ') return 'a space';
  if (/^[!-~]+$/.test(found)) return found.includes('"') ? `'${found}'` : `"${found}"`;
  return `the character U+${(found.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`;
}

function cureOf(
  { mark, place, spot, found, isStatement }: Refusal,
  syntax: FileSyntax,
  language: string,
): string {
  const [escaped, raw] = language === 'go' ? ['{{… | escape}}', '{{… | raw}}'] : ['{{escape …}}', '{{{…}}}'];
  if (place === AFTER_LONE_CR) return 'save the template with LF or CRLF';
  if (mark.kind === 'mixed' && (isStatement || !mark.source.includes(found)))
    return `move the template's own text out of the tag or, if all of it is meant as syntax, write ${raw}`;
  if (syntax.isUnknown && mark.kind === 'escape')
    return `set syntax to the file's format, or see "Passwords with punctuation" in docs/how-to/access.md`;
  const isEncoded = mark.kind !== 'value' && mark.kind !== 'mixed' && mark.kind !== 'escape';
  const value = isEncoded ? { ...spot, text: mark.source } : spot;
  const write = mark.isArgument
    ? "write (escape …) around each value, but not around the template's text"
    : `write ${escaped}${isEncoded ? ` instead of ${mark.kind}` : ''}`;
  const isLines = isStatement && mark.kind !== 'escape';
  const ifRaw = `is ${isLines ? 'meant as whole lines' : 'already written for this file'}, write ${raw}`;
  const both = (cure: string): string =>
    mark.text === ''
      ? `give it a value or a default or, for an empty text, ${cure}`
      : `if the value is plain text, ${cure}; if it ${ifRaw}`;
  if (unescapable(place, value) === undefined) return both(write);
  if (isLines) return `if the value ${ifRaw}`;
  if (place.ifQuoted !== undefined && unescapable(place.ifQuoted, value) === undefined)
    return both(`put double quotes around the whole value in the template, and ${write}`);
  if (syntax.isEnvFile)
    return `${both(fitsEnvFile(value.text) ? `make ${escaped} the whole value, without quotes` : 'change it, because sh, Node.js and dotenv agree on no form for it')}; if only a shell reads the file, set syntax = "shell"`;
  if (syntax.name === 'haproxy' && found === '-') return 'write -- before the patterns, to end the flags';
  if (syntax.name === 'lines' && isEncoded)
    return `if ${mark.kind} suits the file, set syntax to the file's format, such as "shell", or write ${raw}`;
  const variable = 'valid … "/[$][a-z0-9_]+/"';
  if (syntax.name === 'nginx' && found.startsWith('$'))
    return `nginx has no escape for $, so see "A dollar sign in nginx" in docs/reference/templates.md or, if the value names a variable, write ${raw}, best with a type that admits nothing else: ${raw.replace('…', () => variable)}`;
  return `no escape can hold it there, so change the value or, if it is meant as syntax, write ${raw}`;
}
