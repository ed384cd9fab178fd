// Decides whether keys that are gone were deleted, or may have been lost with their store. Files and hooks, daemons and
// one-shots all ask `isLost`, and differ only in what they do with its answer.

import {
  type ChangeBatch,
  cleanKey,
  ENVIRONMENT,
  inSubtree,
  keyOfChange,
  type LayerKeys,
  type Mirror,
} from '../../backends/index.ts';
import { hasHistory, hasKeys } from './layers.ts';

/** The keys that a file or a hook misses in one layer. */
export interface Absence {
  /** The keys and directories in which it finds nothing. */
  readonly paths: readonly string[];
  /** Whether the layer still has some other key for it. */
  readonly hasOtherKeys: boolean;
}

/** What confetd has seen of the way in which keys have gone. */
export type Evidence =
  /** The source has delivered every change. One batch has removed `unexplained` of the keys without a cause. */
  | { readonly from: 'changes'; readonly unexplained: number }
  /** The source has started over. `isInHistory`: the store's history reaches back to a time at which they existed. */
  | { readonly from: 'snapshot'; readonly isInHistory: boolean }
  /** confetd has never seen the keys, but a file exists that may have been made from them. */
  | { readonly from: 'nothing' };

/** Whether the keys may have been lost. The manual has this rule under "Guards against lost keys". */
export function isLost(layer: LayerKeys, { paths, hasOtherKeys }: Absence, evidence: Evidence): boolean {
  if (layer.origin === ENVIRONMENT || saysEmpty(layer, paths)) return false;
  // A store that still has a key hasn't lost its data. The keys of one local file say nothing about a blank one.
  if (hasOtherKeys && layer.hasBlankFile !== true) return false;
  switch (evidence.from) {
    case 'changes':
      // A flush looks like deletions. A single key counts as deleted, or the last one could never be removed.
      return !hasHistory(layer.origin) && evidence.unexplained > 1;
    case 'snapshot':
      return !(layer.isIntact ?? (hasHistory(layer.origin) && evidence.isInHistory));
    case 'nothing':
      return true;
  }
}

/** The names of the keys that a batch removes from a layer without a history, and without a cause. `keys` precede it. */
export function unexplainedDeletions(keys: Mirror, batch: ChangeBatch): ReadonlySet<string> {
  const names = new Set<string>();
  for (const [index, layer] of keys.layers.entries()) {
    if (hasHistory(layer.origin)) continue;
    const after = batch.layers?.[index];
    for (const change of batch.changes) {
      const name = cleanKey(keyOfChange(change));
      // With layers, a deletion that uncovers a default arrives as a put.
      const isGone = after === undefined ? change.type === 'delete' : after.get(name) === undefined;
      if (isGone && layer.get(name) !== undefined && batch.deletions?.has(keyOfChange(change)) !== true)
        names.add(name);
    }
  }
  return names;
}

/** Whether a key or directory is in a subtree, or above it. */
export function overlaps(subtree: string, name: string): boolean {
  return inSubtree(subtree, name) || subtree.startsWith(`${name}/`);
}

/** Whether the layer has `{}` or `[]` for one of the paths. That doesn't speak for another file that is blank or gone. */
function saysEmpty(layer: LayerKeys, paths: readonly string[]): boolean {
  if (layer.isIntact === false) return false;
  return (layer.emptyDirectories ?? []).some(
    (directory) => !hasKeys(layer, directory) && paths.some((path) => overlaps(path, directory)),
  );
}
