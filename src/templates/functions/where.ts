import { unmarshalJson } from '../encoding/json.ts';
import { define, type FunctionContext, FunctionError } from '../function.ts';
import { inheritOrigin, useEntries, useField } from '../key-copies.ts';
import { withoutFinalBreak } from '../line-breaks.ts';
import { phrase } from '../phrase.ts';
import { isTrueOperand } from '../switches.ts';
import {
  describeValue,
  isAbsent,
  isList,
  isMap,
  KvPair,
  listType,
  newMap,
  typedList,
  type Value,
  type ValueMap,
} from '../values.ts';
import { scalarText } from './conversions.ts';
import { fieldOf } from './sorting.ts';

/** What `where` leaves of a map if nothing matches. Unlike other maps, it is false in Handlebars, as an empty list is. */
export const NO_ENTRIES: ValueMap = Object.freeze(newMap([]));

/** @section Lists and maps */
export const whereFunctions = [
  /**
   * `where FIELD VALUE ITEMS`: [Filters](templates.md#filter-a-loop) a list, a map or a directory: keeps the items whose
   * field, such as `meta.zone`, equals the value as text. `true` and `false` without quotes test the field as a
   * [condition](templates.md#conditions). The field `.` is the item itself.
   * @example where "up" true (list (dict "up" "on") (dict "up" "off") (dict))
   */
  define(
    'where',
    ['string', 'any', 'any'],
    'any',
    (context, field, value, items) => {
      const [path, test] = [pathOf(field), testFor(value)];
      const matches = (item: Value): boolean => test(fieldAt(context, item, path));
      if (isAbsent(items)) return [];
      useEntries(items);
      for (const name of path) useField(items, name);
      if (isList(items)) return inheritOrigin(typedList(listType(items), items.filter(matches)), items);
      if (!isMap(items))
        throw new FunctionError(phrase`a list or a map was expected, not ${describeValue(items)}`);
      const entries = Object.entries(items).filter(([, item]) => matches(item));
      return entries.length === 0 ? NO_ENTRIES : inheritOrigin(newMap(entries), items);
    },
    { acceptsAbsent: true },
  ),
];

/** Splits the argument FIELD into names. */
export function pathOf(field: string): readonly string[] {
  return field === '.' ? [] : field.split('.');
}

/** Returns whether a field matches the argument VALUE. */
export function testFor(value: Value): (field: Value) => boolean {
  if (typeof value === 'boolean') return (field) => isTrueOperand(field) === value;
  const wanted = comparedText(value);
  if (wanted !== undefined) return (field) => comparedText(field) === wanted;
  throw new FunctionError(
    phrase`the second argument must be text, a number, true or false, and is ${describeValue(value)}: write the field, the value, and then the items`,
  );
}

function comparedText(value: Value): string | undefined {
  return typeof value === 'string' ? withoutFinalBreak(value) : scalarText(value);
}

/** Follows a path within an item. The path may lead into a JSON object, which is how one key holds several fields. */
export function fieldAt(context: FunctionContext, item: Value, path: readonly string[]): Value {
  context.tick();
  return path.reduce((holder, name) => {
    const isJson = typeof holder === 'string' && /^\s*\{\s*"/.test(holder);
    const field = fieldOf(isJson ? unmarshalJson(holder, context) : holder, name);
    if (field !== undefined || !(holder instanceof KvPair)) return field;
    throw new FunctionError(
      phrase`a pair has only the fields key and value: for a directory filter (explode (tree PATH)), and for a field of JSON write "value.${name}"`,
    );
  }, item);
}
