/** A value for {@link goJson}. Bigints are written as numbers, and buffers as base64 strings. */
export type GoJson = string | number | bigint | boolean | null | Buffer | readonly GoJson[] | GoJsonObject;
/** Fields are written in order; those that are undefined are omitted. */
export type GoJsonObject = { readonly [field: string]: GoJson | undefined };

/** Serializes a value like Go's `json.Marshal`, byte for byte. */
export function goJson(value: GoJson): string {
  if (typeof value === 'string') return goJsonString(value);
  if (typeof value === 'bigint') return value.toString();
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Buffer.isBuffer(value)) return `"${value.toString('base64')}"`;
  if (Array.isArray(value)) return `[${value.map(goJson).join(',')}]`;
  const fields: string[] = [];
  for (const [name, field] of Object.entries(value)) {
    if (field !== undefined) fields.push(`${goJsonString(name)}:${goJson(field)}`);
  }
  return `{${fields.join(',')}}`;
}

/** Characters that Go escapes and `JSON.stringify` doesn't, because they could end a script in HTML. */
const HTML_UNSAFE = /[<>&\u2028\u2029]/g;
const HTML_UNSAFE_OR_SURROGATE = /[<>&\u2028\u2029\ud800-\udfff]/;
/** Matches whole escape sequences, so that the letters after an escaped backslash aren't mistaken for one. */
const ESCAPE_SEQUENCE = /\\(?:ud[89a-f][0-9a-f]{2}|.)/g;

/**
 * Quotes a string like Go's `json.Marshal`: `<`, `>`, `&`, U+2028 and U+2029 are escaped, and a lone surrogate, which
 * stands for a byte that isn't valid UTF-8, becomes `\ufffd`.
 */
export function goJsonString(text: string): string {
  const quoted = JSON.stringify(text);
  // The server's fast path: a search takes a sixth of the time of a replacement that finds nothing.
  if (!HTML_UNSAFE_OR_SURROGATE.test(text)) return quoted;
  const escaped = quoted.replace(
    HTML_UNSAFE,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  if (!quoted.includes('\\ud')) return escaped;
  return escaped.replace(ESCAPE_SEQUENCE, (sequence) => (sequence.length > 2 ? '\\ufffd' : sequence));
}
