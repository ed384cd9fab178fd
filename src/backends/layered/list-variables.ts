// A variable that holds a JSON array replaces the list of its name in the layers before the environment.

import { ENVIRONMENT, isOnlyDirectory, listedVariable } from '../env/names.ts';
import { flatten } from '../flatten.ts';
import type { LayerKeys } from '../source.ts';

/** The keys of a variable's array, with their values. */
type Items = ReadonlyMap<string, string>;

/** Returns the items with which a variable replaces the list in a directory; undefined if there is no such pair. */
export function replacementOf(layers: readonly LayerKeys[], directory: string): Items | undefined {
  const text = variableOverList(layers, directory)?.value;
  if (text === undefined || !isArrayLike(text)) return undefined;
  const items = new Map<string, string>();
  try {
    // A number keeps its digits, which JavaScript may round.
    const array: unknown = JSON.parse(text, (_, value: unknown, context?: { source?: string }) =>
      typeof value === 'number' ? context?.source : value,
    );
    flatten({ [directory]: array }, items);
  } catch {
    return undefined;
  }
  // A name such as `..` must not set a key outside the list.
  return items.keys().every((key) => key.startsWith(`${directory}/`)) ? items : undefined;
}

/** Returns all replaced lists, by their directories. */
export function replacedLists(layers: readonly LayerKeys[]): ReadonlyMap<string, Items> {
  const index = layers.findIndex(({ origin }) => origin === ENVIRONMENT);
  let hasArray = false;
  layers[index]?.scan('', ({ value }) => {
    hasArray ||= isArrayLike(value);
    return !hasArray;
  });
  const directories = new Set<string>();
  for (const layer of hasArray ? layers.slice(0, index) : [])
    layer.scan('', ({ key }) => {
      for (const item of key.matchAll(/\/\d+(?=\/|$)/g)) directories.add(key.slice(0, item.index));
      return true;
    });
  return replacementsIn(layers, directories);
}

export function replacementsIn(
  layers: readonly LayerKeys[],
  directories: Iterable<string>,
): ReadonlyMap<string, Items> {
  const lists = new Map<string, Items>();
  for (const directory of directories) {
    const items = replacementOf(layers, directory);
    if (items !== undefined) lists.set(directory, items);
  }
  return lists;
}

/** Returns the variable, under its listed name, that has the name of an earlier layer's list and isn't empty. */
export function variableOverList(layers: readonly LayerKeys[], directory: string) {
  const index = layers.findIndex(({ origin }) => origin === ENVIRONMENT);
  const environment = layers[index];
  const variable = environment && listedVariable(environment, directory);
  const earlier = layers.slice(0, index);
  if (!variable?.value || !isOnlyDirectory(earlier, directory)) return undefined;
  let isList = true;
  for (const layer of earlier)
    layer.scan(`${directory}/`, ({ key }) => {
      isList &&= /^\d+(?:\/|$)/.test(key.slice(directory.length + 1));
      return isList;
    });
  return isList ? variable : undefined;
}

function isArrayLike(text: string): boolean {
  return /^\s*\[/.test(text);
}
