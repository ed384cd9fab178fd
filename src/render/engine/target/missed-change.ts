import type { RenderCause } from '../../../proto/generated/render.js';
import type { Mirror, Pair } from '../../backends/index.js';
import { inSubtrees, textPrefix } from '../../backends/index.js';
import { UNKNOWN_ORIGIN } from '../keys/changes.js';
import type { Target } from './target.js';

/** Looking at more keys would delay others. */
const MAX_KEYS = 10_000;

/**
 * Finds the first change that a file didn't take before confetd was started. Undefined if it isn't known: a key that was
 * deleted can't be seen any more.
 */
export function missedChange(
  { state, resource, dependencies }: Target,
  mirror: Mirror,
): RenderCause | undefined {
  const since = state.applied?.revision ?? Number.POSITIVE_INFINITY;
  let left = MAX_KEYS;
  let first: Pair | undefined;
  for (const subtree of resource.subtrees)
    mirror.scan(textPrefix(subtree) ?? subtree, (pair) => {
      const { key, modRevision } = pair;
      const isEarlier = modRevision > since && modRevision < (first?.modRevision ?? Number.POSITIVE_INFINITY);
      if (isEarlier && (dependencies?.isAffectedBy(key) ?? inSubtrees(resource.subtrees, key))) first = pair;
      return --left > 0;
    });
  if (first === undefined || left <= 0) return undefined;
  const { key, modRevision: revision } = first;
  return { revision, at: 0, count: 1, keys: [{ key, revision, deleted: false, ...UNKNOWN_ORIGIN }] };
}
