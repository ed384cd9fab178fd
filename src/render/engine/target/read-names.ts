import { inSubtree } from '../../backends/index.js';
import type { Target } from './target.js';

/** What follows the directory in which a pattern searches. */
const FROM_FIRST_WILDCARD = /\/[^/]*[*?[].*/;

/** The keys and directories that the last render looked up, whether they exist or not. */
export function* namesReadBy({ dependencies, resource }: Target): Generator<string> {
  if (dependencies === undefined) return;
  yield* dependencies.directories;
  for (const pattern of dependencies.patterns)
    yield resource.prefix + pattern.replace(FROM_FIRST_WILDCARD, '');
  yield* dependencies.keys;
}

/** Whether a key or directory is in a subtree, or above it. */
export function overlaps(subtree: string, name: string): boolean {
  return inSubtree(subtree, name) || subtree.startsWith(`${name}/`);
}

/** The entries of the resource's `keys` in which the last render looked. */
export function subtreesReadBy(target: Target): readonly string[] {
  return target.resource.subtrees.filter((subtree) => {
    for (const name of namesReadBy(target)) if (overlaps(subtree, name)) return true;
    return false;
  });
}
