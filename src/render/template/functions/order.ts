import { define, type FunctionContext, FunctionError } from '../function.js';
import { KeyValue, type Value } from '../values.js';

/** Functions that sort or reverse lists. */
export const orderFunctions = [
  define('reverse', ['list'], 'list', (_, list) => list.toReversed()),
  define('sortByLength', ['list'], 'texts', (context, list) =>
    byLength(context, list, (item) => (typeof item === 'string' ? item : undefined), 'texts'),
  ),
  define('sortKVByLength', ['list'], 'pairs', (context, list) =>
    byLength(context, list, (item) => (item instanceof KeyValue ? item.key : undefined), 'pairs'),
  ),
];

/**
 * Sorts by length in bytes, as Go counts it; the sort is stable. In Go templates, the given list is sorted as well, as in
 * confd.
 */
function byLength(
  { language }: FunctionContext,
  list: readonly Value[],
  textOf: (item: Value) => string | undefined,
  what: string,
): readonly Value[] {
  const sorted = list
    .map((item) => {
      const text = textOf(item);
      if (text === undefined) throw new FunctionError(`a list of ${what} was expected`);
      return { item, length: Buffer.byteLength(text) };
    })
    .sort((a, b) => a.length - b.length)
    .map(({ item }) => item);
  if (language === 'go') (list as Value[]).splice(0, list.length, ...sorted);
  return sorted;
}
