import { compareBytes, parseLongInteger } from '../../lib/text/index.ts';
import { sortedEntries } from '../fmt/format.ts';
import { define, FunctionError } from '../function.ts';
import { phrase } from '../phrase.ts';
import { describeValue, Float64, isList, isMap, listType, typedList } from '../values.ts';
import { Field } from './fields.ts';
import { isDecimal } from './numbers.ts';

/** @section Lists and maps */
export const sortingFunctions = [
  /**
   * `sortBy FIELD ITEMS`: Sorts a list, or the values of a map, by a field such as `meta.weight`, or pairs by `key`
   * or `value`. Numbers are compared as numbers, also within text. Equal items keep their order.
   * @example sortBy "n" (list (dict "n" "10") (dict "n" "9"))
   */
  define('sortBy', ['string', 'any'], 'list', (context, field, items) => {
    const list = isMap(items) ? sortedEntries(items).map(([, item]) => item) : items;
    if (!isList(list))
      throw new FunctionError(phrase`a list or a map was expected, not ${describeValue(items)}`);
    const reader = new Field(context, field);
    const rows = list.map((item, index) => {
      const value = reader.of(item);
      const key = value instanceof Float64 ? value.value : value;
      if (typeof key !== 'string' && typeof key !== 'number' && typeof key !== 'bigint')
        throw new FunctionError(
          phrase`the field ${field} must be text or a number, but in item ${index} it is ${describeValue(key)}`,
        );
      const text = String(key);
      const isNumber = typeof key !== 'string' || isDecimal(key);
      return { item, text, isNumber, number: parseLongInteger(text) ?? Number(key) };
    });
    const areNumbers = rows.every(({ isNumber }) => isNumber);
    rows.sort((a, b) => {
      context.tick();
      if (!areNumbers) return compareNaturally(a.text, b.text);
      return a.number < b.number ? -1 : Number(a.number > b.number);
    });
    return typedList(
      listType(list),
      rows.map(({ item }) => item),
    );
  }),
];

/** Compares by bytes, but runs of digits by their value: `web2` precedes `web10`. */
function compareNaturally(a: string, b: string): number {
  // Text is at the even positions, and digits without their leading zeros are at the odd ones.
  const [left = [], right = []] = [a, b].map((text) =>
    text.split(/(\d+)/).map((part) => part.replace(/^0+(?=\d)/, '')),
  );
  for (const [index, part] of left.entries()) {
    const other = right[index];
    if (other === undefined) return 1;
    const order = (index % 2 === 1 && part.length - other.length) || compareBytes(part, other);
    if (order !== 0) return order;
  }
  return left.length - right.length;
}
