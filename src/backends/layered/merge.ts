// What several layers, lowest first, amount to: each key has the value of the highest layer that has it.

import { TEMPLATES_DIRECTORY } from '../../lib/index.ts';
import { ENVIRONMENT, isOnlyDirectory, listedVariable, overrides, variableFor } from '../env/names.ts';
import { isHiddenKey } from '../mirror.ts';
import type { KeyUpdate, LayerKeys, Pair, Subtree } from '../source.ts';
import { cleanKey, inSubtrees, keyOfChange, revisionOfChange } from '../subtree.ts';
import { replacedLists, replacementsIn } from './list-variables.ts';

/** Returns the pairs of all layers in the subtrees, in order. */
export function mergeLayers(layers: readonly LayerKeys[], subtrees: readonly Subtree[]): readonly Pair[] {
  const names = new Set<string>();
  for (const layer of layers) layer.scan('', ({ key }) => void names.add(key));
  for (const name of renamedVariables(layers)) names.delete(name);
  const lists = replacedLists(layers);
  for (const items of lists.values()) for (const name of items.keys()) names.add(name);
  return [...names]
    .filter((name) => inSubtrees(subtrees, name))
    .sort()
    .flatMap((name) => withLists(layers, lists, name) ?? []);
}

/**
 * Returns what the changes of the layer at `index` do to the merged keys; `layers` already include them, and `before`
 * is that layer without them. A change that a higher layer overrides is left out, and a deletion that uncovers a lower
 * value becomes a put.
 */
export function mergeChanges(
  layers: readonly LayerKeys[],
  index: number,
  before: LayerKeys,
  changes: readonly KeyUpdate[],
  subtrees: readonly Subtree[],
): KeyUpdate[] {
  // Hooks get the clean name, so a change of `a/b` must not pass for one of the `/a/b` that hides it.
  const isShadowed = (change: KeyUpdate, name: string): boolean => {
    if (name === keyOfChange(change)) return false;
    const [old, current] = [before.get(name), layers[index]?.get(name)];
    return old !== undefined && old.value === current?.value && old.modRevision === current.modRevision;
  };
  const named = changes
    .map((change) => ({ change, key: cleanKey(keyOfChange(change)) }))
    .filter(({ change, key }) => !isHiddenKey(key) && !isShadowed(change, key));
  const lastChanges = new Map(named.map(({ key, change }) => [key, change]));
  const merged = named.flatMap(({ change, key }): KeyUpdate | [] => {
    const modRevision = revisionOfChange(change);
    const pairs = layers.map((layer) => layer.get(key));
    // Hooks also get the values that a key had in between.
    if (lastChanges.get(key) !== change) pairs[index] = change.type === 'put' ? change.pair : undefined;
    const found = highest(layers, key, pairs);
    if (found === undefined) return { type: 'delete', key, modRevision };
    if (layers.some((layer, other) => other > index && overrides(layer, pairs[other]))) return [];
    return { type: 'put', pair: { ...found, key, modRevision } };
  });
  const last = named.at(-1);
  if (last === undefined) return merged;
  const [oldLayers, modRevision] = [layers.with(index, before), revisionOfChange(last.change)];
  const reported = new Set(merged.map(keyOfChange));
  const variables = variablesAtOrAbove(layers, lastChanges.keys());
  const ofDirectories = variables.filter(
    (key) => !reported.has(key) && highest(oldLayers, key)?.value !== highest(layers, key)?.value,
  );
  const mayRename = ({ key }: { readonly key: string }): boolean =>
    (before.get(key) === undefined) !== (layers[index]?.get(key) === undefined) &&
    layers.some((layer) => listedVariable(layer, key) !== undefined);
  const indirect = [
    ...ofDirectories.map((key) => updateOf(key, highest(layers, key), modRevision)),
    ...(named.some(mayRename) ? renamesBetween(oldLayers, layers, modRevision) : []),
  ];
  const [oldLists, lists] = [replacementsIn(oldLayers, variables), replacementsIn(layers, variables)];
  // In a list that is or was replaced, the changes are found by comparison.
  const inLists = new Set<string>();
  for (const [directory, items] of [...oldLists, ...lists]) {
    for (const key of items.keys()) inLists.add(key);
    for (const layer of [before, ...layers]) layer.scan(`${directory}/`, ({ key }) => void inLists.add(key));
  }
  const ofLists = [...inLists].flatMap((key) => {
    const pair = withLists(layers, lists, key);
    return pair?.value === withLists(oldLayers, oldLists, key)?.value ? [] : updateOf(key, pair, modRevision);
  });
  const isOutsideLists = (change: KeyUpdate): boolean => !inLists.has(keyOfChange(change));
  return [
    ...merged.filter(isOutsideLists),
    ...[...indirect.filter(isOutsideLists), ...ofLists].filter((change) =>
      inSubtrees(subtrees, keyOfChange(change)),
    ),
  ];
}

/** The layer that has supplied the merged value of a key. The items of a replaced list are in no layer but the variables. */
export function layerOf(layers: readonly LayerKeys[], key: string, value: string): LayerKeys | undefined {
  return (
    layers.findLast((layer) => (layer.get(key) ?? variableFor(layer, key))?.value === value) ??
    layers.find(({ origin }) => origin === ENVIRONMENT)
  );
}

/** Like {@link highest}, but in a replaced list, the variable's items take the place of the earlier layers. */
function withLists(
  layers: readonly LayerKeys[],
  lists: ReturnType<typeof replacedLists>,
  key: string,
): Pair | undefined {
  for (const [directory, items] of lists) {
    if (!key.startsWith(`${directory}/`)) continue;
    const value = items.get(key);
    const item = value === undefined ? undefined : { key, value, modRevision: 0 };
    const environment = layers.findIndex(({ origin }) => origin === ENVIRONMENT);
    const pairs = layers.map((layer, index) => (index < environment ? undefined : layer.get(key)));
    return highest(layers, key, pairs.with(environment - 1, item));
  }
  return highest(layers, key);
}

/** Returns those of the keys and their directories for which a variable is set. */
function variablesAtOrAbove(layers: readonly LayerKeys[], keys: Iterable<string>): readonly string[] {
  const environment = layers.find(({ origin }) => origin === ENVIRONMENT);
  if (environment === undefined) return [];
  const paths = new Set<string>();
  for (const key of keys)
    for (let end = key.length; end > 0; end = key.lastIndexOf('/', end - 1)) paths.add(key.slice(0, end));
  return [...paths].filter((path) => listedVariable(environment, path) !== undefined);
}

function updateOf(key: string, pair: Pair | undefined, modRevision: number): KeyUpdate {
  return pair ? { type: 'put', pair: { ...pair, modRevision } } : { type: 'delete', key, modRevision };
}

/**
 * Returns the listed names of the variables that stand for a differently named key of another layer. If a layer has
 * `/app/max_conns`, then `APP_MAX_CONNS` is only that key, and not also `/app/max/conns`.
 */
function renamedVariables(layers: readonly LayerKeys[]): ReadonlySet<string> {
  const names = new Set<string>();
  const environment = layers.find(({ origin }) => origin === ENVIRONMENT);
  if (environment === undefined) return names;
  const others = layers.filter((layer) => layer !== environment);
  for (const layer of others)
    layer.scan('', ({ key }) => {
      const name = listedVariable(environment, key)?.key;
      if (name !== undefined && others.every((other) => other.get(name) === undefined)) names.add(name);
      return true;
    });
  return names;
}

/** Deletes the names that have become {@link renamedVariables}, and puts those that no longer are. */
function renamesBetween(
  before: readonly LayerKeys[],
  after: readonly LayerKeys[],
  modRevision: number,
): KeyUpdate[] {
  const [old, current] = [renamedVariables(before), renamedVariables(after)];
  return [...old.symmetricDifference(current)].map((key) =>
    updateOf(key, current.has(key) ? undefined : highest(after, key), modRevision),
  );
}

/** `pairs` has the key's pair in each layer. `APP_MAX_CONNS` overrides `/app/max_conns`, but doesn't create it. */
function highest(
  layers: readonly LayerKeys[],
  key: string,
  pairs: readonly (Pair | undefined)[] = layers.map((layer) => layer.get(key)),
): Pair | undefined {
  if (pairs.every((pair) => pair === undefined)) return undefined;
  // Only the store has templates, and no variable overrides one.
  if (key.startsWith(TEMPLATES_DIRECTORY)) return pairs.find((pair) => pair !== undefined);
  const candidates = layers.map((layer, index) => {
    const pair = pairs[index] ?? variableFor(layer, key);
    return pair && layer.origin === ENVIRONMENT && isOnlyDirectory(layers, key) ? undefined : pair;
  });
  const winner = layers.findLastIndex((layer, index) => overrides(layer, candidates[index]));
  return candidates[winner] ?? candidates.find((pair) => pair !== undefined);
}
