import type { History, Snapshot, Source } from '../../backends/index.ts';
import { ConfetdError, mapConcurrently } from '../../lib/index.ts';

/** Returns the source's history. Fails with `source` if it keeps none; `flag` is the flag that requires it. */
export function requireHistory(source: Pick<Source, 'name' | 'history'>, flag: string): History {
  const { history, name } = source;
  if (history !== undefined) return history;
  throw new ConfetdError(
    'source',
    `${flag} needs a backend that keeps revisions, and ${name} has none: use etcdv3 or embedded`,
  );
}

/** A key that was changed, added or deleted. */
export interface PreviewedKeyChange {
  readonly key: string;
  readonly type: 'put' | 'deleted';
  /** Undefined for a deletion whose revision hasn't been looked up, or wasn't found. */
  readonly revision: number | undefined;
}

/**
 * Returns the keys that differ between two revisions of one store, in order. Changes that were reverted in between
 * aren't included.
 */
export function changedKeys(before: Snapshot, after: Snapshot): readonly PreviewedKeyChange[] {
  const old = new Map(before.pairs.map(({ key, modRevision }) => [key, modRevision]));
  const changes: PreviewedKeyChange[] = [];
  for (const { key, modRevision } of after.pairs) {
    if (old.get(key) !== modRevision) changes.push({ key, type: 'put', revision: modRevision });
    old.delete(key);
  }
  for (const key of old.keys()) changes.push({ key, type: 'deleted', revision: undefined });
  return changes.sort((a, b) => (a.key < b.key ? -1 : 1));
}

/** Maximum number of deleted keys whose revision is looked up. */
const MAX_LOOKUPS = 100;
const LOOKUP_CONCURRENCY = 8;

/** Adds the revisions of deletions, for the first hundred of them. */
export async function withDeletionRevisions(
  changes: readonly PreviewedKeyChange[],
  history: History,
  { from, to, signal }: { readonly from: number; readonly to: number; readonly signal: AbortSignal },
): Promise<readonly PreviewedKeyChange[]> {
  const deleted = changes.filter(({ type }) => type === 'deleted').slice(0, MAX_LOOKUPS);
  const found = await mapConcurrently(deleted, LOOKUP_CONCURRENCY, async ({ key }) => {
    return [key, await history.deletedAt(key, from, to, signal)] as const;
  });
  const revisions = new Map(found);
  return changes.map((change) => ({ ...change, revision: change.revision ?? revisions.get(change.key) }));
}
