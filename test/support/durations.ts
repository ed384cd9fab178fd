/** As Go and confetd print them, such as `1m2.5s`, `972µs` or `3.1 ms`. Output that is read as Latin-1 has `Âµ` for `µ`. */
const DURATION = /\b(?:\d+h)?(?:\d+m)?\d+(?:\.\d+)? ?(?:[nm]|Â?µ)?s\b/g;

/** Replaces each duration with `TIME`, because durations differ from run to run. */
export function maskDurations(text: string): string {
  return text.replace(DURATION, 'TIME');
}
