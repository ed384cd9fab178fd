import { inSubtrees, type Mirror, type Pair, textPrefix } from '../../backends/index.ts';
import type { RenderCause } from '../../proto/generated/render.ts';
import type { Dependencies } from '../../templates/index.ts';
import type { Resource } from '../confdir/index.ts';
import { coveringPaths, UNKNOWN_ORIGIN } from '../desired/index.ts';
import type { FileRecord, Undo } from '../model/index.ts';

/** Scanning more keys would block the thread for too long. */
const MAX_KEYS = 10_000;

interface MissedChange {
  readonly cause: RenderCause;
  /** The keys that were written in the revision of `cause`. */
  readonly extent: Undo;
  /** All keys that the file has missed. Only the last write of a key is visible, and an earlier one may be bad too. */
  readonly all: Undo;
}

/**
 * Finds the first change that a file didn't get before confetd was started. Undefined if it isn't known: a key that was
 * deleted can't be seen any more, and a rollback of only a part of a deployment would mix two commits.
 */
export function missedChange(
  resource: Resource,
  { applied }: FileRecord,
  dependencies: Dependencies | undefined,
  mirror: Mirror,
): MissedChange | undefined {
  const since = applied?.revision ?? Number.POSITIVE_INFINITY;
  let left = MAX_KEYS;
  const missed: Pair[] = [];
  for (const subtree of resource.subtrees)
    mirror.scan(textPrefix(subtree) ?? subtree, (pair) => {
      const { key, modRevision } = pair;
      if (modRevision > since && (dependencies?.isAffectedBy(key) ?? inSubtrees(resource.subtrees, key)))
        missed.push(pair);
      return --left > 0;
    });
  if (missed.length === 0 || left <= 0 || mirror.hasTemplateAfter(since)) return undefined;
  const { key, modRevision: revision } = missed.reduce((a, b) => (b.modRevision < a.modRevision ? b : a));
  const pathsOf = (pairs: readonly Pair[]) => coveringPaths(pairs.map((pair) => pair.key));
  return {
    cause: { revision, at: 0, count: 1, keys: [{ key, revision, deleted: false, ...UNKNOWN_ORIGIN }] },
    extent: { keys: pathsOf(missed.filter((pair) => pair.modRevision === revision)), revision: revision - 1 },
    all: { keys: pathsOf(missed), revision: since },
  };
}
