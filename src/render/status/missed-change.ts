import type { RenderCause } from '../../proto/generated/render.js';
import { inSubtrees, type Mirror, type Pair, textPrefix } from '../backends/index.js';
import type { Resource } from '../confdir/index.js';
import { UNKNOWN_ORIGIN } from '../desired/index.js';
import type { FileRecord } from '../model/index.js';
import type { Dependencies } from '../template/index.js';

/** Scanning more keys would block the thread for too long. */
const MAX_KEYS = 10_000;

/**
 * Finds the first change that a file didn't get before confetd was started. Undefined if it isn't known: a key that was
 * deleted can't be seen any more.
 */
export function missedChange(
  resource: Resource,
  { applied }: FileRecord,
  dependencies: Dependencies | undefined,
  mirror: Mirror,
): RenderCause | undefined {
  const since = applied?.revision ?? Number.POSITIVE_INFINITY;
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
