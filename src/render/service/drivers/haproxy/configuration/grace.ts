import { findDirectives, type Source } from './document.js';
import { parseTimeMs } from './time.js';

/** The longest `grace` of the files, in milliseconds: for so long after a reload, the old worker accepts connections. */
export function findGraceMs(sources: readonly Source[]): number {
  const times = findDirectives(sources, ['grace']).map(({ line }) => parseTimeMs(line.words[1] ?? '') ?? 0);
  return times.reduce((longest, ms) => Math.max(longest, ms), 0);
}
