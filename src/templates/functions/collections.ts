import { byteLength, bytesOf, byteText, compareBytes } from '../../lib/text/index.ts';
import { sortedEntries } from '../fmt/format.ts';
import { argument, define, type FunctionContext, FunctionError, hint } from '../function.ts';
import { mergeOrigins, useWhole } from '../key-copies.ts';
import { numbersFirst } from '../key-order.ts';
import { phrase, plain } from '../phrase.ts';
import {
  describeValue,
  isAbsent,
  isList,
  isMap,
  KvPair,
  newMap,
  type Value,
  type ValueMap,
} from '../values.ts';
import { Field, isJsonObject } from './fields.ts';
import { toInteger } from './numbers.ts';

/**
 * Functions that build, inspect, sort and reverse lists and maps.
 * @section Lists and maps
 */
export const collectionFunctions = [
  /** @alias dict */
  define('map', ['any...'], 'any', (context, ...entries) => buildMap(context, entries)),
  /**
   * `dict KEY-AND-VALUE`: Builds a map.
   * @example dict "port" 80
   */
  define('dict', ['any...'], 'any', (context, ...entries) => buildMap(context, entries)),
  /**
   * `list VALUE`: Builds a list.
   * @example list "a" 1
   */
  define('list', ['any...'], 'list', (_, ...items) => items),
  /**
   * `hasKey MAP KEY`: Whether the entry exists.
   * @example hasKey (dict) "a"
   */
  define('hasKey', ['map', 'string'], 'boolean', (_, map, key) => Object.hasOwn(map, key)),
  /**
   * `keys MAP`: The keys; unlike in Sprig, sorted.
   * @example keys (dict "a" 1)
   */
  define('keys', ['map'], 'strings', (_, map) => numbersFirst(Object.keys(map).sort(compareBytes))),
  /**
   * `values MAP`: The values; unlike in Sprig, sorted by key.
   * @example values (dict "a" 1)
   */
  define('values', ['map'], 'list', (_, map) => sortedValues(map)),
  /**
   * `append LIST VALUE`: Adds an item. In Go, use `concat` for the results of `split` or `ls`.
   * @example append (list 1) 2
   */
  define('append', ['list', 'any'], 'list', (context, list, item) => {
    context.reserve(list.length + 1);
    return [...list, item];
  }),
  /**
   * `pluck KEY MAP`: Lists the [field](templates.md#filter-a-loop) `KEY` of each map that has it. The items of a single
   * list, or the entries of a single map, count as such maps, so `pluck "host" tenants` lists each tenant's host. If both
   * a map and its entries have the field, that is an error.
   * @example pluck "a" (dict "a" 1)
   */
  define('pluck', ['string', 'map...'], 'list', (context, key, ...maps) => pluck(context, key, maps), {
    parsedTypes: ['list'],
  }),
  /**
   * `dig KEY OTHER… FALLBACK MAP`: Follows keys through nested maps. Unlike in Sprig, `null` gives the fallback.
   * @example dig "port" 80 (dict)
   */
  define(
    'dig',
    ['any', 'any', 'any', 'any...'],
    'any',
    (_, ...args) => dig(args.at(-1), args.slice(0, -2)) ?? args.at(-2),
    { acceptsAbsent: true },
  ),
  /**
   * `merge MAP DEFAULTS`: Fills in absent entries, at any depth. Unlike Sprig 3.3, keeps empty ones and changes no
   * argument.
   * @example merge (dict "a" 0) (dict "a" 1)
   */
  define('merge', ['map', 'map...'], 'any', (context, ...maps) =>
    maps.reduce((a, b) => merge(context, a, b)),
  ),
  /**
   * `len VALUE`: Counts items, entries or bytes.
   * @example len "ä"
   */
  define('len', ['any'], 'number', (_, value) => {
    if (typeof value === 'string') return byteLength(value);
    if (isList(value)) return value.length;
    if (isMap(value)) return Object.keys(value).length;
    throw new FunctionError(phrase`${describeValue(value)} has no length`);
  }),
  /**
   * `index VALUE STEP`: An item of a list, counted from 0, or an entry of a map. Further arguments select within that
   * result.
   * @example index (ls "/services") 1
   */
  define('index', ['any', 'any...'], 'any', (_, value, ...keys) => keys.reduce<Value>(indexOnce, value)),
  /**
   * `slice VALUE FROM TO`: Part of a list or text, excluding `TO`. Sprig's takes only lists.
   * @example slice "abcdef" 2 4
   */
  define('slice', ['any', 'int?', 'int?'], 'any', (_, value, from, to) => {
    if (typeof value !== 'string' && !isList(value))
      throw new FunctionError(phrase`${describeValue(value)} can't be sliced`);
    const length = typeof value === 'string' ? byteLength(value) : value.length;
    const start = from ?? 0;
    const end = to ?? length;
    if (start < 0 || end > length || start > end) {
      throw new FunctionError(phrase`slice ${start} to ${end} is out of range (there are ${length})`);
    }
    return typeof value === 'string'
      ? byteText(bytesOf(value).subarray(start, end))
      : value.slice(start, end);
  }),
  /**
   * `reverse LIST`: Reverses the order.
   * @example reverse (ls "/services")
   */
  define('reverse', ['list'], 'list', (_, list) => list.toReversed()),
  /**
   * `sortByLength LIST`: Sorts texts, shortest first.
   * @example sortByLength (split "aa,b" ",")
   */
  define('sortByLength', ['list'], 'strings', (context, list) =>
    sortByLength(context, list, (item) => (typeof item === 'string' ? item : undefined), 'texts'),
  ),
  /**
   * `sortKVByLength PAIRS`: Sorts pairs, shortest key first.
   * @example first (sortKVByLength (gets "/app/*"))
   */
  define('sortKVByLength', ['list'], 'pairs', (context, list) =>
    sortByLength(context, list, (item) => (item instanceof KvPair ? item.key : undefined), 'pairs'),
  ),
];

function buildMap(context: FunctionContext, entries: readonly Value[]): ValueMap {
  if (entries.length % 2 !== 0) {
    throw new FunctionError(
      phrase`invalid map call${plain(hint(context, 'a value is missing after the last key'))}`,
    );
  }
  const pairs: [string, Value][] = [];
  for (let index = 0; index < entries.length; index += 2) {
    const key = entries[index];
    if (typeof key !== 'string') {
      throw new FunctionError(phrase`map keys must be strings${hint(context, `not ${describeValue(key)}`)}`);
    }
    pairs.push([key, entries[index + 1]]);
  }
  return newMap(pairs);
}

function sortedValues(map: ValueMap): readonly Value[] {
  return numbersFirst(sortedEntries(map), ([name]) => name).map(([, value]) => value);
}

function pluck(
  context: FunctionContext,
  name: string,
  holders: readonly (ValueMap | readonly Value[])[],
): readonly Value[] {
  const field = new Field(context, name);
  const from = (items: readonly Value[]): readonly Value[] =>
    items.map((item) => field.of(item)).filter((value) => value !== undefined);
  const [only] = holders;
  if (only === undefined || holders.length > 1) {
    holders.forEach(useWhole);
    const values = from(holders.flat());
    field.reportMisspelling(() => holders.flat());
    return values;
  }
  const items = isList(only) ? only : sortedValues(only);
  const [own, values] = [name === '.' || isList(only) ? [] : from([only]), from(items)];
  if (own.length > 0 && values.length > 0)
    throw new FunctionError(
      phrase`both the map and its entries have the field ${argument(context, name)}: pass (values MAP) for that of the entries, or (list MAP) for the map's own`,
    );
  if (own.length > 0) useWhole(only);
  else field.useIn(only);
  values.forEach(useWhole);
  // The names of a map of items are no fields.
  field.reportMisspelling(() => (items.some((item) => isMap(item) || isJsonObject(item)) ? items : [only]));
  return own.length > 0 ? own : values;
}

/** Follows a path through nested maps. Unlike in Sprig, a null on the way is no error. */
function dig(root: Value, path: readonly Value[]): Value {
  let value = root;
  for (const key of path) {
    if (typeof key !== 'string')
      throw new FunctionError(phrase`a key must be text, and is ${describeValue(key)}`);
    if (!isAbsent(value) && !isMap(value))
      throw new FunctionError(phrase`${describeValue(value)} has no field ${JSON.stringify(key)}`);
    value = value?.[key];
  }
  return value;
}

/** Fills in what is absent from a map, at any depth. Sprig changes the map itself, and also replaces 0 and false. */
function merge(context: FunctionContext, map: ValueMap, defaults: ValueMap): ValueMap {
  const filled = Object.entries(defaults).map(([key, fallback]) => {
    context.tick();
    const value = map[key];
    return [
      key,
      isMap(value) && isMap(fallback) ? merge(context, value, fallback) : (value ?? fallback),
    ] as const;
  });
  const merged = newMap(Object.entries(map));
  for (const [key, value] of filled) (merged as Record<string, Value>)[key] = value;
  mergeOrigins(merged, map, defaults);
  return merged;
}

/**
 * Returns a list's element (indexes start at 0), a map's value (undefined if missing), or a byte of a string, as in Go.
 */
function indexOnce(value: Value, key: Value): Value {
  if (isMap(value)) {
    if (typeof key !== 'string')
      throw new FunctionError(phrase`a map is indexed by text, not by ${describeValue(key)}`);
    return Object.hasOwn(value, key) ? value[key] : undefined;
  }
  if (!isList(value) && typeof value !== 'string') {
    const description = isAbsent(value) ? 'an absent value' : describeValue(value);
    throw new FunctionError(phrase`${description} can't be indexed by ${describeValue(key)}`);
  }
  const position = toInteger(key);
  if (position === undefined) {
    throw new FunctionError(phrase`a list is indexed by a whole number, not by ${describeValue(key)}`);
  }
  const elements = typeof value === 'string' ? bytesOf(value) : value;
  if (position < 0 || position >= elements.length) {
    throw new FunctionError(
      phrase`index out of range: ${position} (there are ${elements.length}, counted from 0)`,
    );
  }
  return elements[position];
}

/** Sorts stably by length in bytes, as Go counts it. As in confd, a Go template's list is also sorted in place. */
function sortByLength(
  { language }: FunctionContext,
  list: readonly Value[],
  sortKey: (item: Value) => string | undefined,
  expectedItems: string,
): readonly Value[] {
  const sorted = list
    .map((item) => {
      const text = sortKey(item);
      if (text === undefined) throw new FunctionError(phrase`a list of ${plain(expectedItems)} was expected`);
      return { item, length: Buffer.byteLength(text) };
    })
    .sort((a, b) => a.length - b.length)
    .map(({ item }) => item);
  if (language === 'go') Object.assign(list, sorted);
  return sorted;
}
