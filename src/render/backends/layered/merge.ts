// What several layers, lowest first, amount to: each key has the value of the highest layer that has it.

import { variableFor } from '../env/names.js';
import { isHiddenKey } from '../mirror.js';
import type { KeyUpdate, LayerKeys, Pair, Subtree } from '../source.js';
import { cleanKey, inSubtrees, keyOfChange, revisionOfChange } from '../subtree.js';

/** Returns the pairs of all layers in the subtrees, in order. */
export function mergeLayers(layers: readonly LayerKeys[], subtrees: readonly Subtree[]): readonly Pair[] {
  const names = new Set<string>();
  for (const layer of layers) layer.scan('', ({ key }) => void names.add(key));
  return [...names]
    .filter((name) => inSubtrees(subtrees, name))
    .sort()
    .flatMap(
      (name) =>
        highest(
          layers,
          name,
          layers.map((layer) => layer.get(name)),
        ) ?? [],
    );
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
  return named.flatMap(({ change, key }): KeyUpdate | [] => {
    const modRevision = revisionOfChange(change);
    const pairs = layers.map((layer) => layer.get(key));
    // Hooks also get the values that a key had in between.
    if (lastChanges.get(key) !== change) pairs[index] = change.type === 'put' ? change.pair : undefined;
    const found = highest(layers, key, pairs);
    if (found === undefined) return { type: 'delete', key, modRevision };
    if (pairs.some((pair, other) => other > index && pair !== undefined)) return [];
    return { type: 'put', pair: { ...found, key, modRevision } };
  });
}

/** `pairs` has the key's pair in each layer. `APP_MAX_CONNS` overrides `/app/max_conns`, but doesn't create it. */
function highest(
  layers: readonly LayerKeys[],
  key: string,
  pairs: readonly (Pair | undefined)[],
): Pair | undefined {
  if (pairs.every((pair) => pair === undefined)) return undefined;
  return layers
    .map((layer, index) => pairs[index] ?? variableFor(layer, key))
    .findLast((pair) => pair !== undefined);
}
