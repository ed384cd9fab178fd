import { itemsOfList } from '../../backends/index.ts';
import { compareBytes } from '../../lib/text/index.ts';
import { define, type FunctionContext, FunctionError } from '../function.ts';
import { explodeOrigin } from '../key-copies.ts';
import { numbersFirst } from '../key-order.ts';
import { phrase } from '../phrase.ts';
import type { KeyView } from '../types.ts';
import { describeValue, isMap, KvPair, newMap, type Value, type ValueMap } from '../values.ts';

/**
 * consul-template's functions that read the store. As there, a path may omit its leading slash.
 * @section Keys
 */
export const treeFunctions = [
  /**
   * `keyOrDefault KEY DEFAULT`: Like `getv`, but also returns the default if the value is empty.
   * @section Aliases
   * @example keyOrDefault "/app/motd" "x"
   */
  define(
    'keyOrDefault',
    ['string', 'string'],
    'string',
    ({ keys }, key, fallback) => keys.get(toAbsolute(key))?.value || fallback,
  ),
  /**
   * `safeLs DIRECTORY`: The pairs directly below the directory, with keys relative to it. Fails if there are none.
   * @example safeLs "/services/api"
   */
  define('safeLs', ['string'], 'pairs', ({ keys }, path) =>
    requireNonEmpty(
      numbersFirst(listChildren(keys, toDirectory(path)), ({ key }) => key),
      path,
    ),
  ),
  /**
   * `tree DIRECTORY`: The pairs at any depth below the directory, with keys relative to it.
   * @example tree "/services/api"
   */
  define('tree', ['string'], 'pairs', (context, path) => listDescendants(context, toDirectory(path))),
  /**
   * `safeTree DIRECTORY`: Like `tree`, but fails if the directory has no keys.
   * @failingExample safeTree "/none"
   */
  define('safeTree', ['string'], 'pairs', (context, path) =>
    requireNonEmpty(listDescendants(context, toDirectory(path)), path),
  ),
  /**
   * `explode PAIRS`: Turns pairs into nested maps. Names that are 0, 1, 2 and so on become a list.
   * @example explode (tree "/services/api")
   */
  define('explode', ['list'], 'any', (context, pairs) => {
    const exploded = withLists(explode(context, pairs.map(asPair)));
    explodeOrigin(exploded, pairs);
    return exploded;
  }),
  /**
   * `byKey PAIRS`: Groups pairs by the first part of their key.
   * @example keys (byKey (tree "/services"))
   */
  define('byKey', ['list'], 'any', (_, pairs) => groupByKey(pairs.map(asPair))),
];

function toAbsolute(path: string): string {
  return path.startsWith('/') ? path : `/${path}`;
}

/** Removes the trailing slash; the root becomes ''. */
function toDirectory(path: string): string {
  return toAbsolute(path).replace(/\/+$/, '');
}

/** Returns the keys directly in a directory, under their base names. */
function listChildren(keys: KeyView, directory: string): KvPair[] {
  const from = directory.length + 1;
  return keys
    .glob(`${directory.replace(/[\\*?[]/g, '\\$&')}/*`)
    .filter(({ key }) => key.length > from)
    .map(({ key, value }) => new KvPair(key.slice(from), value));
}

/** Returns all keys below a directory by their relative paths, sorted. */
function listDescendants(context: FunctionContext, root: string): readonly KvPair[] {
  const { copies } = context.keys;
  const pairs = copies.copy(root, () => readDescendants(context, root));
  copies.registerPairs(pairs, root);
  return pairs;
}

function readDescendants(context: FunctionContext, root: string): readonly KvPair[] {
  const { keys } = context;
  const pairs: KvPair[] = [];
  const directories = [root];
  for (let directory = directories.pop(); directory !== undefined; directory = directories.pop()) {
    context.tick();
    const from = directory.length === root.length ? '' : `${directory.slice(root.length + 1)}/`;
    for (const { key, value } of listChildren(keys, directory)) pairs.push(new KvPair(from + key, value));
    for (const name of keys.lsdir(directory === '' ? '/' : directory))
      directories.push(`${directory}/${name}`);
  }
  pairs.sort((a, b) => compareBytes(a.key, b.key));
  return numbersFirst(pairs, ({ key }) => key);
}

function requireNonEmpty(pairs: readonly KvPair[], path: string): readonly KvPair[] {
  if (pairs.length === 0) throw new FunctionError(phrase`there is nothing under ${JSON.stringify(path)}`);
  return pairs;
}

function asPair(item: Value): KvPair {
  if (item instanceof KvPair) return item;
  throw new FunctionError(phrase`a list of pairs was expected, but it contains ${describeValue(item)}`);
}

type MutableMap = Record<string, Value>;

/** Builds nested maps from paths: `a/b` becomes the entry b of the map a. */
function explode({ language }: FunctionContext, pairs: readonly KvPair[]): ValueMap {
  const root = newMap([]) as MutableMap;
  for (const { key, value } of pairs) {
    const names = key.split('/');
    const last = names.pop() ?? '';
    let inner = root;
    for (const name of names) {
      const next = inner[name];
      if (next === undefined) inner[name] = newMap([]);
      else if (typeof next === 'string') {
        throw new FunctionError(
          language === 'go'
            ? `explode: not a map: "${key}": "${name}" already has value "${next}"`
            : `"${key}" can't be an entry of "${name}", which has the value "${next}"`,
        );
      }
      inner = inner[name] as MutableMap;
    }
    if (last !== '') inner[last] = value;
  }
  return root;
}

/** Turns each map whose names are 0, 1, 2 and so on into the list that it was before it was stored. */
function withLists(value: Value): Value {
  if (!isMap(value)) return value;
  const map = newMap(Object.entries(value).map(([name, entry]) => [name, withLists(entry)] as const));
  return itemsOfList(map) ?? map;
}

/** Groups pairs by the first segment of their paths, and then by the rest. Paths with one segment are omitted. */
function groupByKey(pairs: readonly KvPair[]): ValueMap {
  const groups = newMap([]) as Record<string, MutableMap>;
  for (const { key, value } of pairs) {
    const slash = key.indexOf('/');
    const rest = key.slice(slash + 1);
    if (slash < 0 || rest === '') continue;
    const name = key.slice(0, slash);
    groups[name] ??= newMap([]) as MutableMap;
    (groups[name] as MutableMap)[rest] = new KvPair(rest, value);
  }
  return newMap(Object.entries(groups).sort(([a], [b]) => compareBytes(a, b)));
}
