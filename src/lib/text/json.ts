/** `source` is the JSON text of a value that is neither an object nor an array. */
type Reviver = (name: string, value: unknown, context?: { readonly source?: string }) => unknown;

/** Parses JSON; returns undefined if the text is invalid. */
export function parseJson(text: string, reviver?: Reviver): unknown {
  try {
    return JSON.parse(text, reviver);
  } catch {
    return undefined;
  }
}

/** Whether a parsed value is a JSON object. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The fields of a parsed value; none if it isn't an object. */
export function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return isRecord(value) ? value : {};
}

/** Converting a bigint from and to text takes more than linear time, so untrusted numbers need a limit. */
export const MAX_INTEGER_DIGITS = 5000;

/** Parses a whole decimal number beyond 2^53, which a float would round. Returns undefined for any other text. */
export function parseLongInteger(text: string): bigint | undefined {
  const digits = /^[+-]?(\d{16,})(?:\.0*)?$/.exec(text)?.[1];
  if (digits === undefined || digits.length > MAX_INTEGER_DIGITS || Number.isSafeInteger(Number(digits)))
    return undefined;
  return text.startsWith('-') ? -BigInt(digits) : BigInt(digits);
}

/** Like {@link parseJson}, but whole numbers beyond 2^53 become exact bigints. */
export function parseWithLongIntegers(text: string): unknown {
  return parseJson(text, (_name, value, { source = '' } = {}) => parseLongInteger(source) ?? value);
}

/** Like JSON.stringify, for a result of {@link parseWithLongIntegers}. */
export function stringifyWithLongIntegers(value: unknown): string {
  return JSON.stringify(value, (_name, one) => (typeof one === 'bigint' ? JSON.rawJSON(String(one)) : one));
}
