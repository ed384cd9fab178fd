import {
  dataSubtrees,
  ENVIRONMENT,
  isWithin,
  type LayerKeys,
  type Mirror,
  outermostSubtrees,
  type Pair,
  textPrefix,
} from '../../backends/index.ts';

/** Whether a source's revisions continue from one process to the next, so that a lower one is older. */
export function hasHistory(origin: string): boolean {
  // A cluster's ID has no colon. The revisions of `file:…`, `redis:…` and the like start anew in each process.
  return origin !== '' && origin !== ENVIRONMENT && !origin.includes(':');
}

/** The name of a source's backend; undefined for a store with a history. */
export function backendOf(origin: string): string | undefined {
  return hasHistory(origin) ? undefined : origin.split(':')[0];
}

/** Whether a layer's keys are variables or local files, which each run may be given anew. */
export function isLocal({ origin }: { readonly origin: string }): boolean {
  return [ENVIRONMENT, 'file', 'directory'].includes(backendOf(origin) ?? '');
}

export function isVault({ origin }: { readonly origin: string }): boolean {
  return backendOf(origin) === 'vault';
}

/** Counts the keys in the subtrees, up to `limit`. */
export function countKeys(
  keys: LayerKeys,
  subtrees: readonly string[],
  limit: number,
  isIgnored?: (pair: Pair) => boolean,
): number {
  let count = 0;
  for (const subtree of outermostSubtrees(subtrees)) {
    if (count >= limit) break;
    const root = subtree === '' ? undefined : keys.get(subtree);
    if (root !== undefined && !isIgnored?.(root)) count++;
    keys.scan(
      subtree === '' ? '' : (textPrefix(subtree) ?? `${subtree}/`),
      (pair) => isIgnored?.(pair) === true || ++count < limit,
    );
  }
  return count;
}

export function hasKeys(keys: LayerKeys, subtree: string): boolean {
  return countKeys(keys, [subtree], 1) > 0;
}

/** For a layer that says when it hides keys: the number of its keys in the subtrees, and whether it hides others there. */
export function filteringOf(
  keys: Mirror,
  subtrees: readonly string[],
): { readonly origin: string; readonly count: number; readonly isFiltered: boolean } | undefined {
  const layer = keys.layers.findLast(({ unfiltered }) => unfiltered !== undefined);
  if (layer === undefined) return undefined;
  const { origin, unfiltered = [] } = layer;
  const isFiltered = !dataSubtrees(subtrees).every((subtree) => isWithin(unfiltered, subtree));
  return { origin, count: countKeys(layer, subtrees, Number.POSITIVE_INFINITY), isFiltered };
}

/** How a record names an entry of `keys` in one layer. The store's entries keep their names if layers are added. */
export function entryIn(layer: LayerKeys, keys: Mirror, subtree: string): string {
  return layer.origin === keys.origin ? subtree : `${layer.origin} ${subtree}`;
}

/** The entries of `keys` that have a key, in each layer, as {@link entryIn} names them. */
export function populatedIn(keys: Mirror, subtrees: readonly string[]): readonly string[] {
  return keys.layers.flatMap((layer) =>
    subtrees.filter((subtree) => hasKeys(layer, subtree)).map((subtree) => entryIn(layer, keys, subtree)),
  );
}

/** Whether the stored result of {@link populatedIn} has an entry, which an earlier release may have stored as `path//`. */
export function wasPopulated(populated: readonly string[], entry: string): boolean {
  return populated.includes(entry) || populated.includes(`${entry}//`);
}

/** How a message names an entry of `keys`. */
export function entryName(subtree: string): string {
  return (textPrefix(subtree) ?? subtree) || '/';
}
