/** The flags, width and precision of a verb of Go's fmt, such as `%-8.2f`. `sharp` is the flag `#`. */
export interface FormatSpec {
  readonly verb: string;
  readonly plus: boolean;
  readonly minus: boolean;
  readonly sharp: boolean;
  readonly space: boolean;
  readonly zero: boolean;
  readonly width: number | undefined;
  readonly precision: number | undefined;
  /** `%+v`: includes field names. */
  readonly fieldNames: boolean;
  /** `%#v`: formats the value as Go source. */
  readonly goSyntax: boolean;
}

/** `%v` without flags. */
export const PLAIN: FormatSpec = {
  verb: 'v',
  plus: false,
  minus: false,
  sharp: false,
  space: false,
  zero: false,
  width: undefined,
  precision: undefined,
  fieldNames: false,
  goSyntax: false,
};

/** Pads text to the width in code points; with zeros if they are requested and `zeros` allows them. */
export function pad(spec: FormatSpec, text: string, zeros = true): string {
  // A code point has at most two code units, so long text needs no counting.
  if (spec.width === undefined || text.length >= 2 * spec.width) return text;
  const missing = spec.width - Array.from(text).length;
  if (missing <= 0) return text;
  if (spec.minus) return text + ' '.repeat(missing);
  return (spec.zero && zeros ? '0' : ' ').repeat(missing) + text;
}
