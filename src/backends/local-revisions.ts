import type { DeletionCause, KeyUpdate, Pair, Snapshot, Subtree } from './source.ts';
import { inSubtrees } from './subtree.ts';

/**
 * Assigns revisions to the keys of a store that has none. They count the changes that this process has seen, from 1,
 * and mean nothing to another process.
 */
export class LocalRevisions {
  readonly #origin: string;
  readonly #filter: string | undefined;
  #pairs: ReadonlyMap<string, Pair> = new Map();
  #revision = 0;

  /** `origin` and `filter` identify the store in snapshots. */
  constructor(origin: string, filter?: string) {
    this.#origin = origin;
    this.#filter = filter;
  }

  /** The current revision; 0 before the first `update`. */
  get revision(): number {
    return this.#revision;
  }

  /** Replaces the current keys, which creates a new revision if they differ, and returns the differences. */
  update(
    keys: ReadonlyMap<string, string>,
    converted?: ReadonlySet<string>,
    privateKeys?: ReadonlySet<string>,
  ): readonly KeyUpdate[] {
    const revision = this.#revision + 1;
    const pairs = new Map<string, Pair>();
    const changes: KeyUpdate[] = [];
    // Sorted by key, so that a `Mirror` can bulk-load them into its B-tree.
    for (const [key, value] of [...keys].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const before = this.#pairs.get(key);
      const isConverted = converted?.has(key) || undefined;
      const isPrivate = privateKeys?.has(key) || undefined;
      const isSame =
        before?.value === value && before.isConverted === isConverted && before.isPrivate === isPrivate;
      const pair = isSame ? before : this.#createPair(key, value, isConverted, isPrivate);
      pairs.set(pair.key, pair);
      if (pair !== before) changes.push({ type: 'put', pair });
    }
    for (const key of this.#pairs.keys()) {
      if (!pairs.has(key)) changes.push({ type: 'delete', key, modRevision: revision });
    }
    if (changes.length > 0 || this.#revision === 0) {
      this.#pairs = pairs;
      this.#revision = revision;
    }
    return changes;
  }

  /** Returns the current keys, optionally restricted to some subtrees. */
  snapshot(subtrees?: readonly Subtree[]): Snapshot {
    const all = [...this.#pairs.values()];
    const pairs = subtrees === undefined ? all : all.filter(({ key }) => inSubtrees(subtrees, key));
    const filter = this.#filter;
    return { origin: this.#origin, ...(filter && { filter }), revision: this.#revision, pairs };
  }

  /**
   * A substring keeps its whole string in memory, so each changed key would keep another version of the file that it was
   * parsed from. The keys of the first revision share one version, and aren't worth the time of a copy.
   */
  #createPair(
    key: string,
    value: string,
    isConverted: Pair['isConverted'],
    isPrivate: Pair['isPrivate'],
  ): Pair {
    const pair = {
      key,
      value,
      modRevision: this.#revision + 1,
      ...(isConverted && { isConverted }),
      ...(isPrivate && { isPrivate }),
    };
    return this.#revision === 0 ? pair : structuredClone(pair);
  }
}

/** Returns `ChangeBatch.deletions` for some changes. */
export function deletionsOf(
  changes: readonly KeyUpdate[],
  causeOf: (key: string) => DeletionCause | undefined,
): ReadonlyMap<string, DeletionCause> {
  const causes = new Map<string, DeletionCause>();
  for (const change of changes) {
    if (change.type !== 'delete') continue;
    const cause = causeOf(change.key);
    if (cause !== undefined) causes.set(change.key, cause);
  }
  return causes;
}
