// Formats the results of the hosts in a wait or a drain, so that hosts with the same result share its message.

import { groupsOf } from '../../../lib/index.ts';
import { printableLines, truncatedList } from '../../../lib/text/index.ts';
import { labeled } from '../../output/layout.ts';
import { abbreviateList } from '../../progress.ts';
import { maxDisplayWidth, padToWidth } from '../../width.ts';
import { isDone } from './judge.ts';
import type { HostResult } from './report.ts';

/** With more hosts than this, even those that have succeeded share their lines. */
const MAX_HOST_LINES = 10;
const MAX_NAMED_HOSTS = 10;
const MAX_INLINE_MESSAGES = 3;
/** A longer list of names doesn't widen the column, which would make the other lines wrap. */
const MAX_ALIGNED_LENGTH = 22;

/**
 * A table of the results, in the given order. Hosts that aren't done for the same reason share a line. In a large fleet,
 * so do the others, and the rarest results come last.
 */
export function hostLines(results: readonly HostResult[]): string {
  const isLarge = results.length > MAX_HOST_LINES;
  const groups = groupsOf(results, (result) => (isLarge || !isDone(result) ? result.message : result));
  const rows = (isLarge ? groups.toSorted((a, b) => b.length - a.length) : groups).map((same) => {
    const names = namesOf(same);
    const label = same.every(isDone) ? abbreviateList(names) : truncatedList(names, MAX_NAMED_HOSTS);
    const isAligned = same.length === 1 || label.length <= MAX_ALIGNED_LENGTH;
    return { label, message: same[0].message, isAligned };
  });
  const width = maxDisplayWidth(rows.flatMap(({ label, isAligned }) => (isAligned ? label : [])));
  return printableLines(rows.flatMap(({ label, message }) => labeled(padToWidth(label, width), message)));
}

/** The results on one line, such as `lb1, lb2: no answer; lb3: nginx has 1 connection`. */
export function hostsByMessage(results: readonly HostResult[]): string {
  const groups = groupsOf(results, ({ message }) => message);
  const shown = groups.slice(0, MAX_INLINE_MESSAGES);
  const more = results.length - shown.flat().length;
  return [
    ...shown.map((same) => `${abbreviateList(namesOf(same))}: ${same[0].message}`),
    ...(more > 0 ? [`and ${more} more`] : []),
  ].join('; ');
}

function namesOf(results: readonly HostResult[]): readonly string[] {
  return results.map(({ name }) => name);
}
