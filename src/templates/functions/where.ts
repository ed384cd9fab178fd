import { define, FunctionError } from '../function.ts';
import { inheritOrigin } from '../key-copies.ts';
import { withoutFinalBreak } from '../line-breaks.ts';
import { phrase } from '../phrase.ts';
import { isTrueOperand } from '../switches.ts';
import {
  describeValue,
  isAbsent,
  isList,
  isMap,
  listType,
  newMap,
  typedList,
  type Value,
  type ValueMap,
} from '../values.ts';
import { scalarText } from './conversions.ts';
import { Field } from './fields.ts';

/** What `where` leaves of a map if nothing matches. Unlike other maps, it is false in Handlebars, as an empty list is. */
export const NO_ENTRIES: ValueMap = Object.freeze(newMap([]));

/** @section Lists and maps */
export const whereFunctions = [
  /**
   * `where FIELD VALUE ITEMS`: [Filters](templates.md#filter-a-loop) a list, a map or a directory: keeps the items whose
   * field, such as `meta.zone`, equals the value as text. `true` and `false` without quotes test the field as a
   * [condition](templates.md#conditions). The field `.` is the item itself. A list or a map can't be compared with text.
   * @example where "up" true (list (dict "up" "on") (dict "up" "off") (dict))
   */
  define(
    'where',
    ['string', 'any', 'any'],
    'any',
    (context, name, value, items) => {
      const [field, test] = [new Field(context, name), testFor(value)];
      if (isAbsent(items)) return [];
      if (!isList(items) && !isMap(items))
        throw new FunctionError(phrase`a list or a map was expected, not ${describeValue(items)}`);
      field.useIn(items);
      const entries = Object.entries(items).filter(([, item]) => test(field.of(item)));
      if (typeof value !== 'boolean') field.reportMisspelling(() => Object.values(items));
      const kept = entries.map(([, item]) => item);
      if (isList(items)) return inheritOrigin(typedList(listType(items), kept), items);
      return entries.length === 0 ? NO_ENTRIES : inheritOrigin(newMap(entries), items);
    },
    { acceptsAbsent: true },
  ),
];

/** Returns whether a field matches the argument VALUE. */
export function testFor(value: Value): (field: Value) => boolean {
  if (typeof value === 'boolean') return (field) => isTrueOperand(field) === value;
  const wanted = comparedText(value);
  if (wanted !== undefined)
    return (field) => {
      const text = comparedText(field);
      if (text !== undefined || isAbsent(field)) return text === wanted;
      throw new FunctionError(
        phrase`the field of an item is ${describeValue(field)}, which can't be compared with text: name a field within it, or search a list with has`,
      );
    };
  throw new FunctionError(
    phrase`the second argument must be text, a number, true or false, and is ${describeValue(value)}: write the field, the value, and then the items`,
  );
}

function comparedText(value: Value): string | undefined {
  return typeof value === 'string' ? withoutFinalBreak(value) : scalarText(value);
}
