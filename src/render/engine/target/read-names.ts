import { overlaps } from '../core/guards.js';
import type { Target } from './target.js';

/** What follows the directory in which a pattern searches. */
const FROM_FIRST_WILDCARD = /\/[^/]*[*?[].*/;

/** The directories that the last render listed or searched, whether they exist or not. */
export function* directoriesListedBy({ dependencies, resource }: Target): Generator<string> {
  if (dependencies === undefined) return;
  yield* dependencies.directories;
  for (const pattern of dependencies.patterns)
    if (!dependencies.relative.has(pattern)) yield resource.prefix + pattern.replace(FROM_FIRST_WILDCARD, '');
}

function* namesReadBy(target: Target): Generator<string> {
  yield* directoriesListedBy(target);
  yield* target.dependencies?.keys ?? [];
}

/** The entries of the resource's `keys` in which the last render looked. */
export function subtreesReadBy(target: Target): readonly string[] {
  return target.resource.subtrees.filter((subtree) => {
    for (const name of namesReadBy(target)) if (overlaps(subtree, name)) return true;
    return false;
  });
}
