import { type GoJson, type GoJsonObject, goJson, printableJson, snakeName } from '../../lib/text/index.ts';

/** etcdctl 3.4 is built with Go before 1.22, which has no short escapes for backspace and form feed. */
const LONG_ESCAPES: Readonly<Record<string, string>> = { '\\b': '\\u0008', '\\f': '\\u000c' };

/** Formats a value as one line of JSON output, with every control character escaped. */
export function jsonLine(value: GoJson): string {
  const json = goJson(value).replace(/\\./g, (sequence) => LONG_ESCAPES[sequence] ?? sequence);
  return `${printableJson(json)}\n`;
}

/** Picks fields of a message and converts their names to snake case: `appliedRevision` becomes `applied_revision`. */
export function snakeCase<Name extends string>(
  message: Readonly<Record<Name, GoJson>>,
  ...names: readonly Name[]
): GoJsonObject {
  return Object.fromEntries(names.map((name) => [snakeName(name), message[name]]));
}

/**
 * Like {@link snakeCase}, but takes all fields other than the named ones, and so also those that are added later. A
 * nested message among them is a compiler error, because it needs a conversion of its own.
 */
export function snakeCaseExcept<Message extends object, Name extends keyof Message & string = never>(
  message: Message & { readonly [Other in Exclude<keyof Message, Name>]?: GoJson | undefined },
  ...names: readonly Name[]
): GoJsonObject {
  const omitted = new Set<string>(names);
  const fields = Object.entries(message as GoJsonObject).filter(([name]) => !omitted.has(name));
  return Object.fromEntries(fields.map(([name, value]) => [snakeName(name), value]));
}

/** Applies Go's omitempty to all fields: zero, false and empty strings, buffers and arrays are omitted. */
export function omitEmpty(fields: GoJsonObject): GoJsonObject {
  const isEmpty = (value: GoJson | undefined): boolean =>
    Buffer.isBuffer(value) || Array.isArray(value)
      ? value.length === 0
      : value === 0 || value === 0n || value === false || value === '';
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => !isEmpty(value)));
}
