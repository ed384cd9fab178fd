import { sortAsBytes } from '../../../lib/text/index.js';
import { marshalJson, sizeCounter } from '../encoding/json.js';
import { define, type FunctionContext } from '../function.js';
import { isAbsent, isTruthy, type Value } from '../values.js';
import { toText } from './print.js';

/** Sprig's functions for lists. None of them changes its arguments. */
export const listFunctions = [
  define('first', ['list'], 'any', (_, list) => list.at(0)),
  define('last', ['list'], 'any', (_, list) => list.at(-1)),
  define('has', ['any', 'list'], 'boolean', (context, item, list) => {
    const wanted = identityOf(context, item);
    return list.some((other) => identityOf(context, other) === wanted);
  }),
  define('uniq', ['list'], 'list', (context, list) => {
    const seen = new Set<string>();
    return list.filter((item) => {
      const identity = identityOf(context, item);
      const isNew = !seen.has(identity);
      seen.add(identity);
      return isNew;
    });
  }),
  define('without', ['list', 'any...'], 'list', (context, list, ...items) => {
    const omitted = new Set(items.map((item) => identityOf(context, item)));
    return list.filter((item) => !omitted.has(identityOf(context, item)));
  }),
  define('compact', ['list'], 'list', (_, list) => list.filter(isTruthy)),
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
  define('sortAlpha', ['list'], 'strings', (context, list) => {
    const count = sizeCounter(context);
    return sortAsBytes(list.filter((item) => !isAbsent(item)).map((item) => count(toText(context, item))));
  }),
];

/** Returns a text that is the same for equal values. Unlike in Sprig, a number from JSON equals a literal one. */
function identityOf(context: FunctionContext, value: Value): string {
  context.tick();
  // JSON would replace the bytes of a text that aren't UTF-8. No JSON begins with an apostrophe.
  return typeof value === 'string' ? `'${value}` : marshalJson(context, value);
}
