/** Formats a size with two digits in powers of 1000: `25 kB`, `1.2 MB`. */
export function humanBytes(bytes: number): string {
  if (bytes < 10) return `${bytes} B`;
  const power = Math.min(6, Math.floor(Math.log(bytes) / Math.log(1000)));
  const tenths = Math.floor((bytes / 1000 ** power) * 10 + 0.5);
  const value = tenths < 100 ? (tenths / 10).toFixed(1) : String(halfToEven(tenths / 10));
  return `${value} ${['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'][power]}`;
}

/** Rounds half to even, as Go does when printing: 20.5 is 20, 21.5 is 22. */
function halfToEven(value: number): number {
  const whole = Math.floor(value);
  return value - whole === 0.5 ? whole + (whole % 2) : Math.round(value);
}
