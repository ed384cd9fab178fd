import { cleanKey, inSubtree, type LayerKeys, type Mirror } from '../backends/index.js';
import { countKeys, entryIn, entryName, hasKeys } from '../guards/index.js';
import type { LossCause } from './blockage.js';
import type { HookEvent } from './event.js';

/** An entry of `keys` in one layer that has no key any more. `id` is as in {@link entryIn}. */
export interface EmptiedEntry extends LossCause {
  readonly id: string;
}

export interface LossInput {
  readonly subtrees: readonly string[];
  readonly keys: Mirror;
  /** Whether a layer can't have lost keys, so that those it lacks were deleted. */
  readonly isTrusted: (layer: LayerKeys) => boolean;
}

/** Returns the entries among `populated` that are empty. */
export function emptiedEntries(
  { subtrees, keys, isTrusted }: LossInput,
  populated: readonly string[],
): readonly EmptiedEntry[] {
  return keys.layers.flatMap((layer) =>
    subtrees.flatMap((subtree) => {
      const id = entryIn(layer, keys, subtree);
      const isLost = populated.includes(id) && !isTrusted(layer) && !hasKeys(layer, subtree);
      return isLost ? { ...vanished(layer, subtree), id } : [];
    }),
  );
}

/**
 * Returns the events that come from a layer's loss of keys. `isLoss` decides for each entry of `keys`, from the number of
 * keys that are gone, and from the number that remain, which is counted up to the former.
 */
export function lostEvents(
  { subtrees, keys, isTrusted }: LossInput,
  before: Mirror,
  events: readonly HookEvent[],
  isLoss: (gone: number, remaining: number) => boolean,
): ReadonlyMap<HookEvent, LossCause> {
  const causes = new Map<HookEvent, LossCause>();
  for (const [index, layer] of keys.layers.entries()) {
    if (isTrusted(layer)) continue;
    const removed = events.filter(({ key }) => {
      const name = cleanKey(key);
      return before.layers[index]?.get(name) !== undefined && layer.get(name) === undefined;
    });
    for (const subtree of removed.length === 0 ? [] : subtrees) {
      const gone = removed.filter(({ key }) => inSubtree(subtree, key));
      if (!isLoss(gone.length, countKeys(layer, [subtree], gone.length))) continue;
      const cause = vanished(layer, subtree);
      for (const event of gone) causes.set(event, cause);
    }
  }
  return causes;
}

function vanished({ origin }: LayerKeys, subtree: string): LossCause {
  return { kind: 'vanished', path: entryName(subtree), origin };
}
