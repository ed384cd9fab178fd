// A source may deliver its keys without some subtrees that it can't read, so that only their readers fail.

import type { LayerKeys, Source, Subtree } from './source.js';
import { containsSubtree, outermostSubtrees } from './subtree.js';

/** The subtrees to ask a source for. An inner one is only needed if the source may deny the one around it. */
export function subtreesToRequest(
  { mayDeny }: Pick<Source, 'mayDeny'>,
  readers: readonly { readonly subtrees: readonly Subtree[] }[],
): readonly Subtree[] {
  const all = readers.flatMap(({ subtrees }) => subtrees);
  return mayDeny === true ? [...new Set(all)].sort() : outermostSubtrees(all);
}

/** Explains why one of the subtrees couldn't be read; undefined if all of them were. */
export function denialOf(
  keys: Pick<LayerKeys, 'denials'> & { readonly layers?: readonly LayerKeys[] | undefined },
  subtrees: readonly Subtree[],
): string | undefined {
  const denials = keys.layers?.flatMap((layer) => layer.denials ?? []) ?? keys.denials;
  return denials?.findLast(({ subtree, except }) =>
    subtrees.some((inner) => isWithin([subtree], inner) && !isWithin(except, inner)),
  )?.message;
}

/** Whether one of the subtrees selects every key that `inner` selects. */
export function isWithin(subtrees: readonly Subtree[], inner: Subtree): boolean {
  return subtrees.some((outer) => outer === '' || (inner !== '' && containsSubtree(outer, inner)));
}
