/** Finds the files of a batch that have to switch at one instant, and orders them as their keys have changed. */

export interface ChangedTogether {
  readonly dest: string;
  /** See `ChangeFacts.changeset`. */
  readonly changeset: string;
  /** The revisions that have changed its keys; undefined if they aren't all known, or if something else has changed. */
  readonly revisions: readonly number[] | undefined;
}

/**
 * Returns, by destination, the first revision of the file's set. Files are in one set if they are of one `[[group]]`, or
 * if one transaction has changed keys of both. If that isn't known for any file, all are in one set, with revision 0.
 */
export function atomicSets(files: readonly ChangedTogether[]): ReadonlyMap<string, number> {
  // A union-find over revisions: those that have changed the same changeset form a set, whose root is the oldest.
  const parents = new Map<number, number>();
  const rootOf = (revision: number): number => {
    let root = revision;
    for (let parent = parents.get(root); parent !== undefined; parent = parents.get(root)) root = parent;
    if (root !== revision) parents.set(revision, root);
    return root;
  };
  const firstOfChangeset = new Map<string, number>();
  for (const { changeset, revisions = [] } of files) {
    const first = firstOfChangeset.get(changeset) ?? revisions[0];
    if (first === undefined || revisions.length === 0) return new Map(files.map(({ dest }) => [dest, 0]));
    firstOfChangeset.set(changeset, first);
    for (const revision of revisions) {
      const [a, b] = [rootOf(first), rootOf(revision)];
      if (a !== b) parents.set(Math.max(a, b), Math.min(a, b));
    }
  }
  return new Map(files.map(({ dest, changeset }) => [dest, rootOf(firstOfChangeset.get(changeset) ?? 0)]));
}
