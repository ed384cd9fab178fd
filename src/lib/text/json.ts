/** Parses JSON; returns undefined if the text is invalid. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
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

/**
 * Takes valid JSON and its parsed value, and replaces the whole numbers beyond 2^53 with exact bigints. A reviver could
 * do that only from Node.js 21 on, where it gets a number's text.
 * @throws {RangeError} If the nesting overflows the call stack.
 */
export function withLongIntegers(text: string, parsed: unknown): unknown {
  if (!/\d{16}/.test(text)) return parsed;
  let isInString = false;
  const quoted = text.replace(/\\.|"|-?\d[\d.eE+-]{15,}/g, (token) => {
    if (token === '"') isInString = !isInString;
    return isInString || token === '"' ? token : `"${token}"`;
  });
  return quoted === text ? parsed : restoreDigits(parsed, JSON.parse(quoted));
}

/** Changes `parsed` in place. `written` has the same structure, but long numbers as text. */
function restoreDigits(parsed: unknown, written: unknown): unknown {
  if (typeof parsed === 'number' && typeof written === 'string') return parseLongInteger(written) ?? parsed;
  if (typeof parsed !== 'object' || parsed === null) return parsed;
  for (const [name, item] of Object.entries(parsed))
    Reflect.set(parsed, name, restoreDigits(item, Reflect.get(written as object, name)));
  return parsed;
}

/** Like JSON.stringify, for a result of {@link withLongIntegers}. */
export function stringifyWithLongIntegers(value: unknown): string {
  if (typeof value === 'bigint') return String(value);
  if (Array.isArray(value)) return `[${value.map(stringifyWithLongIntegers).join(',')}]`;
  if (!isRecord(value)) return JSON.stringify(value);
  const fields = Object.entries(value).map(
    ([name, field]) => `${JSON.stringify(name)}:${stringifyWithLongIntegers(field)}`,
  );
  return `{${fields.join(',')}}`;
}
