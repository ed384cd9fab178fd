import { isList, isMap, KeyValue, newMap, type Value } from './values.js';

/**
 * Removes the line break that `echo` or an editor puts after a text of one line. Returns anything else as it is: the
 * last line break of a certificate belongs to it.
 */
export function withoutFinalBreak<Data>(data: Data): Data | string {
  if (typeof data !== 'string' || !data.endsWith('\n')) return data;
  return /^([^\r\n]*)\r?\n$/.exec(data)?.[1] ?? data;
}

/** Like {@link withoutFinalBreak}, also for the texts in lists, maps and pairs. */
export function withoutFinalBreaks(value: Value, tick: () => void): Value {
  tick();
  if (value instanceof KeyValue) return new KeyValue(value.key, withoutFinalBreak(value.value));
  if (isList(value)) return value.map((item) => withoutFinalBreaks(item, tick));
  if (!isMap(value)) return withoutFinalBreak(value);
  return newMap(Object.entries(value).map(([name, field]) => [name, withoutFinalBreaks(field, tick)]));
}
