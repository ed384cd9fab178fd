import { sortAsBytes } from '../../lib/text/index.ts';
import { marshalJson, sizeCounter } from '../encoding/json.ts';
import { define, type FunctionContext } from '../function.ts';
import { withoutFinalBreak } from '../line-breaks.ts';
import { isAbsent, isEmpty, type Value } from '../values.ts';
import { toText } from './print.ts';

/**
 * Sprig's functions for lists. None of them changes its arguments.
 * @section Lists and maps
 */
export const listFunctions = [
  /**
   * `first LIST`: The first item, or absent.
   * @example first (ls "/services")
   */
  define('first', ['list'], 'any', (_, list) => list.at(0)),
  /**
   * `last LIST`: The last item, or absent.
   * @example last (ls "/services")
   */
  define('last', ['list'], 'any', (_, list) => list.at(-1)),
  /**
   * `has VALUE LIST`: Whether the list contains the value. Unlike in Sprig, a number from JSON equals the same number
   * in the template.
   * @example has "web" (ls "/services")
   */
  define('has', ['any', 'list'], 'boolean', (context, item, list) => {
    const wanted = identityOf(context, item);
    return list.some((other) => identityOf(context, other) === wanted);
  }),
  /**
   * `uniq LIST`: Omits duplicates.
   * @example uniq (list 1 1)
   */
  define('uniq', ['list'], 'list', (context, list) => {
    const firstItems = new Map<string, Value>();
    for (const item of list) firstItems.getOrInsert(identityOf(context, item), item);
    return [...firstItems.values()];
  }),
  /**
   * `without LIST VALUE`: Omits these values.
   * @example without (ls "/services") "api"
   */
  define('without', ['list', 'any...'], 'list', (context, list, ...items) => {
    const omitted = new Set(items.map((item) => identityOf(context, item)));
    return list.filter((item) => !omitted.has(identityOf(context, item)));
  }),
  /**
   * `compact LIST`: Omits empty items.
   * @example compact (split "a,,b" ",")
   */
  define('compact', ['list'], 'list', ({ language }, list) =>
    list.filter((item) => !isEmpty(item, language)),
  ),
  /**
   * `concat LIST OTHER`: Concatenates lists.
   * @example concat (list 1) (list 2)
   */
  define('concat', ['list', 'list...'], 'list', (context, ...lists) => {
    context.reserve(lists.reduce((sum, { length }) => sum + length, 0));
    // One allocation for all items could exceed the memory budget before it is checked.
    const items: Value[] = [];
    for (const list of lists) {
      for (const item of list) {
        context.tick();
        items.push(item);
      }
    }
    return items;
  }),
  /**
   * `sortAlpha LIST`: Sorts as text. Unlike Sprig's, omits absent items.
   * @example sortAlpha (list 9 10)
   */
  define('sortAlpha', ['list'], 'strings', (context, list) => {
    const count = sizeCounter(context);
    return sortAsBytes(list.filter((item) => !isAbsent(item)).map((item) => count(toText(context, item))));
  }),
];

/** Returns a text that is the same for equal values. Unlike in Sprig, a number from JSON equals a literal one. */
function identityOf(context: FunctionContext, value: Value): string {
  context.tick();
  // JSON would replace the bytes of a text that aren't UTF-8. No JSON begins with an apostrophe.
  if (typeof value !== 'string') return marshalJson(context, value);
  return `'${context.language === 'go' ? value : withoutFinalBreak(value)}`;
}
