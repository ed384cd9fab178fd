import { findDirectives, type Source } from './document.js';

/** In milliseconds, which is also the unit of a time without one: see "Time format" in HAProxy's configuration manual. */
const UNITS = new Map([
  ['us', 0.001],
  ['s', 1_000],
  ['m', 60_000],
  ['h', 3_600_000],
  ['d', 86_400_000],
]);

/** The longest `grace` of the files, in milliseconds: for so long after a reload, the old worker accepts connections. */
export function findGraceMs(sources: readonly Source[]): number {
  const times = findDirectives(sources, ['grace']).map(({ line }) => {
    const [, amount = 0, unit = ''] = /^(\d+)([a-z]*)$/.exec(line.words[1] ?? '') ?? [];
    return Number(amount) * (UNITS.get(unit) ?? 1);
  });
  return times.reduce((longest, ms) => Math.max(longest, ms), 0);
}
