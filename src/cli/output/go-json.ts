import { printableJson } from '../../lib/text/index.js';

/** Input of {@link goJson}: undefined fields are omitted, bigints are written as numbers, and bytes as base64. */
export type Json = string | number | bigint | boolean | null | Buffer | readonly Json[] | Fields;
export type Fields = { readonly [field: string]: Json | undefined };

/** Writes JSON like Go's encoding/json: fields keep their order, and `<`, `>` and `&` are escaped. */
export function goJson(value: Json): string {
  if (value === null || typeof value === 'boolean' || typeof value === 'number') return String(value);
  if (typeof value === 'bigint') return value.toString();
  if (typeof value === 'string') return goJsonString(value);
  if (Buffer.isBuffer(value)) return `"${value.toString('base64')}"`;
  if (isList(value)) return `[${value.map(goJson).join(',')}]`;
  const fields: string[] = [];
  for (const [field, each] of Object.entries(value)) {
    if (each !== undefined) fields.push(`${goJsonString(field)}:${goJson(each)}`);
  }
  return `{${fields.join(',')}}`;
}

/** One line of output. */
export function jsonLine(value: Json): string {
  return `${printableJson(goJson(value))}\n`;
}

function isList(value: Json): value is readonly Json[] {
  return Array.isArray(value);
}

function goJsonString(text: string): string {
  return JSON.stringify(text).replace(
    /[<>&\u2028\u2029]|\\[bf\\]/g,
    (found) => GO_ESCAPES[found] ?? `\\u${(found.codePointAt(0) ?? 0).toString(16).padStart(4, '0')}`,
  );
}

/** Go before 1.22 has no short escapes for the first two. An escaped backslash stays, whatever follows it. */
const GO_ESCAPES: Readonly<Record<string, string>> = { '\\b': '\\u0008', '\\f': '\\u000c', '\\\\': '\\\\' };

/** These fields of a message, named as in our JSON: `appliedRevision` becomes `applied_revision`. */
export function snakeCase<Name extends string>(
  message: Readonly<Record<Name, Json>>,
  ...names: readonly Name[]
): { readonly [field: string]: Json } {
  const snake = (name: string) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  return Object.fromEntries(names.map((name) => [snake(name), message[name]]));
}

/** Applies Go's omitempty to all fields: zero, false and empty texts, bytes and lists are omitted. */
export function omitEmpty(fields: Fields): Fields {
  const isEmpty = (value: Json | undefined): boolean =>
    Buffer.isBuffer(value) || Array.isArray(value)
      ? value.length === 0
      : value === 0 || value === 0n || value === false || value === '';
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => !isEmpty(value)));
}
