import { type Subtree, textPrefix } from '../../../backends/index.ts';
import { compileGlob } from '../../../lib/index.ts';
import type { Dependencies } from '../../../templates/index.ts';
import type { Selector } from './key-index.ts';
import type { Visible } from './view.ts';

/** A render with more lookups is indexed by its subtrees. Indexing each lookup would cost more than it saves. */
const MAX_LOOKUPS = 256;

/**
 * Selects at least the keys that affect a render; {@link Dependencies.isAffectedBy} has the last word. Without
 * `lookups`, selects all keys that the template can see.
 */
export function selectorOf({ prefix, subtrees }: Visible, lookups: Dependencies | undefined): Selector {
  const visible = selectorOfSubtrees(subtrees);
  if (lookups === undefined) return visible;
  const { keys, directories, trees, markers, sources = [] } = lookups;
  const patterns = [...lookups.patterns];
  if (keys.size + markers.size + directories.size + patterns.length > MAX_LOOKUPS) return visible;
  const searched = intersect(visible, [
    ...[...directories, ...trees, ...sources].map((directory) => `${directory}/`),
    ...patterns.map((pattern) => prefix + compileGlob(pattern).literal),
  ]);
  // The key that is named like the prefix is `/` to a pattern.
  const root = patterns.length > 0 ? [prefix] : [];
  return {
    keys: [...keys, ...markers, ...directories, ...root, ...searched.keys, ...sources],
    prefixes: searched.prefixes,
  };
}

export function selectorOfSubtrees(subtrees: readonly Subtree[]): Selector {
  return {
    keys: subtrees.filter((subtree) => textPrefix(subtree) === undefined),
    prefixes: subtrees.map((subtree) => textPrefix(subtree) ?? `${subtree}/`),
  };
}

/** Narrows a selector to the names that begin with one of the prefixes. */
function intersect(selector: Selector, prefixes: readonly string[]): Selector {
  const under = (names: readonly string[], outer: readonly string[]): string[] =>
    names.filter((name) => outer.some((prefix) => name.startsWith(prefix)));
  return {
    keys: under(selector.keys, prefixes),
    prefixes: [...under(selector.prefixes, prefixes), ...under(prefixes, selector.prefixes)],
  };
}
