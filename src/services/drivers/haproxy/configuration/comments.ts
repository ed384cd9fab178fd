// A new comment, such as the checksum of another file, is a way to ask for a reload. But many generators also list the
// servers in a comment, and a change of that list asks for nothing.
import { SliceBudget, type Sliced } from '../../../../lib/index.ts';
import { decode, type Line } from '../../../../lib/syntax/index.ts';
import type { HaproxyStatement } from './document.ts';
import { endpointOf } from './server.ts';

/** A word of a comment, and the line that has it. */
export interface CommentWord {
  readonly text: string;
  readonly statement: HaproxyStatement;
}

const WORDS_PER_SLICE = 2_000;
/** U+FFFD stands for bytes that aren't UTF-8. Other characters are separators, except for `.` and `-` inside a word. */
const LETTER = String.raw`[\p{L}\p{M}\p{N}_\uFFFD]`;

/** The words by which a comment can refer to the server of this line: its name, its address and its port. */
export function termsOf(backend: string, line: Line): readonly string[] {
  const [, name = '', target = ''] = line.words;
  const endpoint = endpointOf(line);
  if (endpoint === undefined) return [];
  const addressAsWritten = target.replace(/:\d+$|[[\]]/g, '');
  return [name, `${backend}/${name}`, addressAsWritten, endpoint.address, String(endpoint.port)];
}

/** Returns the words in the comments of these lines, in order, without those in `terms`. */
export function* otherWords(
  statements: Iterable<HaproxyStatement>,
  terms: ReadonlySet<string>,
): Sliced<readonly CommentWord[]> {
  // The longest term comes first, because an IPv6 address can begin with another one. Only `.` needs an escape.
  const anyTerm = [...terms]
    .sort((a, b) => b.length - a.length)
    .join('|')
    .replaceAll('.', '\\.');
  const word = `(${LETTER}+(?:[.-]${LETTER}+)*)`;
  const pattern = new RegExp(terms.size === 0 ? word : `(?:${anyTerm})(?![.-]?${LETTER})|${word}`, 'gu');
  const budget = new SliceBudget(WORDS_PER_SLICE);
  const words: CommentWord[] = [];
  for (const statement of statements) {
    const comment = decode(statement.line.comment);
    for (let match = pattern.exec(comment); match !== null; match = pattern.exec(comment)) {
      if (match[1] !== undefined) words.push({ text: match[1], statement });
      if (budget.consume(1)) yield;
    }
    if (budget.consume(1)) yield;
  }
  return words;
}
