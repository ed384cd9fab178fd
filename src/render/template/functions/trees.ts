import { compareBytes } from '../../../lib/text/index.js';
import { define, type FunctionContext, FunctionError } from '../function.js';
import type { KeyView } from '../types.js';
import { describe, KeyValue, newMap, type Value, type ValueMap } from '../values.js';

/** consul-template's functions that read the store. As there, a path may omit its leading slash. */
export const treeFunctions = [
  // The default also replaces an empty value.
  define(
    'keyOrDefault',
    ['text', 'text'],
    'text',
    ({ keys }, key, fallback) => keys.get(absolute(key))?.value || fallback,
  ),
  define('safeLs', ['text'], 'pairs', ({ keys }, path) =>
    refuseEmpty(directlyUnder(keys, directoryOf(path)), path),
  ),
  define('tree', ['text'], 'pairs', (context, path) => everythingUnder(context, directoryOf(path))),
  define('safeTree', ['text'], 'pairs', (context, path) =>
    refuseEmpty(everythingUnder(context, directoryOf(path)), path),
  ),
  define('explode', ['list'], 'any', (context, pairs) => exploded(context, pairs.map(pair))),
  define('byKey', ['list'], 'any', (_, pairs) => groupedByKey(pairs.map(pair))),
];

function absolute(path: string): string {
  return path.startsWith('/') ? path : `/${path}`;
}

/** Removes the trailing slash; the root becomes ''. */
function directoryOf(path: string): string {
  return absolute(path).replace(/\/+$/, '');
}

/** Returns the keys directly in a directory, under their base names. */
function directlyUnder(keys: KeyView, directory: string): KeyValue[] {
  const from = directory.length + 1;
  return keys
    .glob(`${directory.replace(/[\\*?[]/g, '\\$&')}/*`)
    .filter(({ key }) => key.length > from)
    .map(({ key, value }) => new KeyValue(key.slice(from), value));
}

/** Returns all keys below a directory by their relative paths, sorted. */
function everythingUnder(context: FunctionContext, top: string): KeyValue[] {
  const { keys } = context;
  const found: KeyValue[] = [];
  const directories = [top];
  for (let directory = directories.pop(); directory !== undefined; directory = directories.pop()) {
    context.tick();
    const from = directory.length === top.length ? '' : `${directory.slice(top.length + 1)}/`;
    for (const { key, value } of directlyUnder(keys, directory)) found.push(new KeyValue(from + key, value));
    for (const name of keys.lsdir(directory === '' ? '/' : directory))
      directories.push(`${directory}/${name}`);
  }
  return found.sort((a, b) => compareBytes(a.key, b.key));
}

function refuseEmpty(pairs: readonly KeyValue[], path: string): readonly KeyValue[] {
  if (pairs.length === 0) throw new FunctionError(`there is nothing under ${JSON.stringify(path)}`);
  return pairs;
}

function pair(item: Value): KeyValue {
  if (item instanceof KeyValue) return item;
  throw new FunctionError(`a list of pairs was expected, and it holds ${describe(item)}`);
}

type Nested = Record<string, Value>;

/** Builds nested maps from paths: `a/b` becomes the entry b of the map a. */
function exploded({ language }: FunctionContext, pairs: readonly KeyValue[]): ValueMap {
  const top = newMap([]) as Nested;
  for (const { key, value } of pairs) {
    const names = key.split('/');
    const last = names.pop() ?? '';
    let inner = top;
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
      inner = inner[name] as Nested;
    }
    if (last !== '') inner[last] = value;
  }
  return top;
}

/** Groups pairs by the first segment of their paths, and then by the rest. Paths with one segment are omitted. */
function groupedByKey(pairs: readonly KeyValue[]): ValueMap {
  const groups = newMap([]) as Record<string, Nested>;
  for (const { key, value } of pairs) {
    const slash = key.indexOf('/');
    const rest = key.slice(slash + 1);
    if (slash < 0 || rest === '') continue;
    const name = key.slice(0, slash);
    groups[name] ??= newMap([]) as Nested;
    (groups[name] as Nested)[rest] = new KeyValue(rest, value);
  }
  return newMap(Object.entries(groups).sort(([a], [b]) => compareBytes(a, b)));
}
