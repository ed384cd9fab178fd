import { subtreesToRequest } from '../denials.ts';
import { ENVIRONMENT } from '../env/names.ts';
import type { Source, Subtree } from '../source.ts';
import { dataSubtrees } from '../subtree.ts';

/** What to read from a layer. The variable for a key such as `/my_app/port` lies outside the key's subtree. */
export function subtreesOf(source: Source, subtrees: readonly Subtree[]): readonly Subtree[] {
  if (source.name === ENVIRONMENT) return [''];
  // Only a store is asked for templates. Another backend may deny their path, which would fail the files.
  return subtreesToRequest(source, [{ subtrees: source.history ? subtrees : dataSubtrees(subtrees) }]);
}

/** Names the layer in a message about it. Layers are counted from 1, in the order of the flags. */
export function withLayerPrefix({ name }: Source, index: number, message: string): string {
  return `layer ${index + 1} (${name}): ${message}`;
}
