import { formatTime } from '../../fmt/time.ts';
import { FunctionError } from '../../function.ts';
import { withoutFinalBreak } from '../../line-breaks.ts';
import { type Phrase, phrase, plain } from '../../phrase.ts';
import { quotedKey } from '../../skipped-keys.ts';
import { describeValue, Float64, isAbsent, isList, isMap, KvPair, realValue, Time } from '../../values.ts';
import { type Data, type TracedData, WithArguments } from './data.ts';
import { Directory } from './directory.ts';
import type { HandlebarsRun } from './run.ts';

/** Returns the marked text of `{{source}}`, or with `isRaw` that of `{{{source}}}`. */
export function print(
  run: HandlebarsRun,
  data: TracedData,
  { text: source, hasOwnBreak }: { readonly text: string; readonly hasOwnBreak?: boolean },
  isRaw: boolean,
): string {
  const exact = textOf(realValue(data), source);
  run.tick();
  return run.print(isRaw || hasOwnBreak ? exact : withoutFinalBreak(exact), data, isRaw);
}

/** Converts text, a number or a boolean. `source` is the expression, for errors. */
export function textOf(data: Data, source: string): string {
  if (typeof data === 'string') return data;
  if (typeof data === 'number' || typeof data === 'bigint' || typeof data === 'boolean') return String(data);
  if (data instanceof Float64) return String(data.value);
  if (data instanceof Time) return formatTime(data.unixMs);
  if (data instanceof WithArguments) return textOf(data.base, source);
  throw new FunctionError(phrase`${plain(source)} is ${whyUnprintable(data, source)}`);
}

export const UNPRINTABLE = {
  pair: 'a pair: print its .key or its .value',
  list: 'a list: loop over it with {{#each …}}, or print (join … ",") or (toJson …)',
  map: 'a map: print a field of it, or (toJson …)',
};

function whyUnprintable(data: Exclude<Data, WithArguments>, source: string): Phrase {
  if (data instanceof Directory)
    return phrase`the directory ${quotedKey(data.keys, `${data.path}/`)}: print a key in it, loop over it with {{#each \u2026}}, or print (toJson \u2026)`;
  if (isAbsent(data)) return phrase`absent: give it a default, as in (default "\u2026" ${plain(source)})`;
  if (data instanceof KvPair) return plain(UNPRINTABLE.pair);
  if (isList(data)) return plain(UNPRINTABLE.list);
  return isMap(data) ? plain(UNPRINTABLE.map) : phrase`${describeValue(data)}: print a field of it`;
}
