import { isList, isMap, KvPair, newMap, type Value } from './values.js';

/**
 * Removes the line break that `echo` or an editor puts after a text of one line. Returns anything else as it is: the
 * last line break of a certificate belongs to it.
 */
export function withoutFinalBreak<Data>(data: Data): Data | string {
  if (typeof data !== 'string' || !data.endsWith('\n')) return data;
  return /^([^\r\n]*)\r?\n$/.exec(data)?.[1] ?? data;
}

/** The lists and maps of JSON or YAML. A line break in one of their texts was written on purpose. */
const parsed = new WeakSet<object>();

export function markParsed(value: Value): void {
  if (!(isList(value) || isMap(value)) || parsed.has(value)) return;
  parsed.add(value);
  for (const item of Object.values(value)) markParsed(item);
}

/** Like {@link withoutFinalBreak}, also for the texts in pairs, and in lists and maps that weren't parsed. */
export function withoutFinalBreaks(value: Value, tick: () => void): Value {
  tick();
  if (value instanceof KvPair) return new KvPair(value.key, withoutFinalBreak(value.value));
  if (!(isList(value) || isMap(value)) || parsed.has(value)) return withoutFinalBreak(value);
  if (isList(value)) return value.map((item) => withoutFinalBreaks(item, tick));
  return newMap(Object.entries(value).map(([name, field]) => [name, withoutFinalBreaks(field, tick)]));
}
