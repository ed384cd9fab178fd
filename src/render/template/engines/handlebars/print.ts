import { FunctionError } from '../../function.js';
import { formatTime } from '../../text/format/time.js';
import { describe, Float64, isAbsent, isList, isMap, KeyValue, Time, type Value } from '../../values.js';

/** Characters that start a new line for some parser of configuration files, and NUL, which ends the text for others. */
const LINE_BREAK = /[\0\n\v\f\r\x85\u2028\u2029]/;

/** Returns the source text of an expression; only called for errors. */
export type Written = () => string;

/** `{{value}}`: a single line of text, so that a value can't inject another line. */
export function printLine(value: Value, written: Written): string {
  const text = printText(value, written);
  if (LINE_BREAK.test(text)) {
    throw new FunctionError(
      `${written()} contains a line break or a NUL, which {{…}} rejects: write {{{…}}} to print it unchanged`,
    );
  }
  return text;
}

/** `{{{value}}}`: text, a number or a boolean. */
export function printText(value: Value, written: Written): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  if (value instanceof Float64) return String(value.value);
  if (value instanceof Time) return formatTime(value.unixMs);
  if (isAbsent(value))
    throw new FunctionError(`${written()} is absent: give it a default, as in {{default "…" ${written()}}}`);
  if (value instanceof KeyValue)
    throw new FunctionError(`${written()} is a pair: print its .key or its .value`);
  if (isList(value)) {
    throw new FunctionError(
      `${written()} is a list: loop over it with {{#each …}}, or print (join … ",") or (toJson …)`,
    );
  }
  if (isMap(value)) throw new FunctionError(`${written()} is a map: print a field of it, or (toJson …)`);
  throw new FunctionError(`${written()} is ${describe(value)}: print a field of it`);
}
