import { withoutByteOrderMark } from '../lib/text/index.ts';
import { isList, isMap, KvPair, newMap, type Value } from './values.ts';

/**
 * Removes what `echo` or an editor adds to a text: a byte order mark, and after a single line, LF, CRLF or the CR that a
 * shell leaves of that. The last line break of a certificate belongs to it. Returns other data as it is.
 */
export function withoutFinalBreak<Data>(data: Data): Data | string {
  if (typeof data !== 'string') return data;
  const text = withoutByteOrderMark(data);
  if (!text.endsWith('\n') && !text.endsWith('\r')) return text;
  return /^([^\r\n]*)\r?\n?$/.exec(text)?.[1] ?? text;
}

/** The lists and maps of JSON or YAML. A line break in one of their texts was written on purpose. */
const parsed = new WeakSet<object>();

export function isParsed(value: object): boolean {
  return parsed.has(value);
}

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
