/** In milliseconds, which is also the unit of a time without one: see "Time format" in HAProxy's configuration manual. */
const UNITS = new Map([
  ['us', 0.001],
  ['s', 1_000],
  ['m', 60_000],
  ['h', 3_600_000],
  ['d', 86_400_000],
]);

/** Undefined if the word isn't a time, as with a variable. */
export function parseTimeMs(word: string): number | undefined {
  const [, amount, unit = ''] = /^(\d+)([a-z]*)$/.exec(word) ?? [];
  return amount === undefined ? undefined : Number(amount) * (UNITS.get(unit) ?? 1);
}
