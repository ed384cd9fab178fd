import { createPatch } from 'diff';
import type { ByteString } from '../../lib/index.ts';
import { displayMultiline, displayOutput } from '../api/bytes.ts';

/** A line of a diff. `tag` is its HTML element: `span` for context, and `hr` between hunks. */
export interface DiffLine {
  readonly tag: 'span' | 'del' | 'ins' | 'hr';
  readonly text: string;
}

/** The lengths of the common prefix and suffix of two texts, in characters. */
type CommonAffixes = readonly [start: number, end: number];

/**
 * Pairs removed lines with the added lines that follow them, if there are equally many. Returns the unchanged prefix
 * and suffix of each paired line by its index, so that the rest can be highlighted.
 */
export function findUnchangedParts(lines: readonly DiffLine[]): ReadonlyMap<number, CommonAffixes> {
  const parts = new Map<number, CommonAffixes>();
  for (let index = 0; index < lines.length;) {
    const first = index;
    while (lines[index]?.tag === 'del') index++;
    const count = index - first;
    while (lines[index]?.tag === 'ins') index++;
    if (count > 0 && index - first === 2 * count)
      for (let removed = first; removed < first + count; removed++) {
        const common = commonWordAffixes(lines[removed]?.text ?? '', lines[removed + count]?.text ?? '');
        if (common[0] + common[1] === 0) continue;
        parts.set(removed, common).set(removed + count, common);
      }
    if (index === first) index++;
  }
  return parts;
}

const WORD = /\w/;

/** The common prefix and suffix end at word boundaries, because whole changed words are easier to read. */
function commonWordAffixes(a: string, b: string): CommonAffixes {
  const shorter = Math.min(a.length, b.length);
  let start = 0;
  while (start < shorter && a[start] === b[start]) start++;
  let end = 0;
  while (end < shorter - start && a.at(-1 - end) === b.at(-1 - end)) end++;
  while (start > 0 && WORD.test(a[start - 1] ?? '')) start--;
  while (end > 0 && WORD.test(a.at(-end) ?? '')) end--;
  return [start, end];
}

/** The search for the smallest difference must not freeze the page. */
const DIFF_OPTIONS = { context: 3, maxEditLength: 1_000 };

/** Compares two values by their lines. If they have little in common, all lines count as changed. */
export function diffValues(
  before: ByteString | undefined,
  after: ByteString | undefined,
): readonly DiffLine[] {
  const [oldText, newText] = [terminatedText(before), terminatedText(after)];
  const patch = createPatch('', oldText, newText, '', '', DIFF_OPTIONS);
  if (patch !== undefined) return parseUnifiedDiff(patch);
  const all = (tag: DiffLine['tag'], lines: string) =>
    lines
      .split('\n')
      .slice(0, -1)
      .map((text) => ({ tag, text }));
  return [...all('del', oldText), ...all('ins', newText)];
}

/** With a line break after every value, one that a value gains or loses at its end shows as a line. */
function terminatedText(value: ByteString | undefined): string {
  return value === undefined ? '' : `${displayMultiline(value, value.length)}\n`;
}

const OPPOSITE = { ins: 'del', del: 'ins', span: 'span', hr: 'hr' } as const;

/**
 * Swaps additions and removals: the diff that would restore a file becomes the diff of the edit that was made to it.
 */
export function invertDiff(lines: readonly DiffLine[]): readonly DiffLine[] {
  const inverted = lines.map(({ tag, text }) => ({ tag: OPPOSITE[tag], text }));
  // Removed lines come first.
  const result: DiffLine[] = [];
  for (const line of inverted) {
    const index = line.tag === 'del' ? result.findLastIndex(({ tag }) => tag !== 'ins') + 1 : result.length;
    result.splice(index, 0, line);
  }
  return result;
}

/** Parses the unified diff of one file. */
export function parseUnifiedDiff(diff: string): readonly DiffLine[] {
  const lines = diff.split('\n');
  // Skips the header with the file's names.
  const hunks = lines.slice(lines.findIndex((line) => line.startsWith('@@')));
  return hunks.flatMap((line, index): DiffLine[] => {
    if (line.startsWith('@@')) return index === 0 ? [] : [{ tag: 'hr', text: '' }];
    // Skips annotations such as "\ No newline at end of file".
    if (line === '' || line.startsWith('\\')) return [];
    const tag = line.startsWith('+') ? 'ins' : line.startsWith('-') ? 'del' : 'span';
    return [{ tag, text: displayOutput(line.slice(1)) }];
  });
}
