import { cleanKey, textPrefix } from '../../backends/index.ts';
import { firstIndex } from '../../lib/index.ts';
import type { AwaitedChange, KeysChanged, Mark, Range } from '../desired/index.ts';

/** Bounds on the entries that are remembered, and on the sum of their keys and marks. */
const MAX_ENTRIES = 2_048;
const MAX_SIZE = 400_000;

type Commit = Pick<KeysChanged, 'names' | 'namesByRevision' | 'committedAtMs'>;

/** A commit, or the update of the `for_each` items that has followed some commits. */
interface Entry {
  readonly range: Range;
  readonly commit: Commit | undefined;
  readonly marks: readonly Mark[];
  readonly size: number;
}

export interface RecentChange extends AwaitedChange {
  /** The files that the keys of the change have marked dirty. */
  readonly marks: readonly Mark[];
}

/** Remembers which keys the recent revisions have changed, and which files they have marked dirty. */
export class RecentChanges {
  /** Oldest first. */
  readonly #entries: Entry[] = [];
  #size = 0;

  addCommit(keys: KeysChanged, marks: readonly Mark[]): void {
    const { isOtherHistory, range, names, namesByRevision, committedAtMs } = keys;
    if (isOtherHistory) this.#entries.length = this.#size = 0;
    this.#add(range, { names, namesByRevision, committedAtMs }, marks);
  }

  addItems(range: Range, marks: readonly Mark[]): void {
    if (marks.length > 0) this.#add(range, undefined, marks);
  }

  /** In terms of Clock.monotonicMs(); undefined if the revision isn't remembered. */
  committedAtMs(revision: number): number | undefined {
    return this.#commitOf(revision)?.committedAtMs;
  }

  /** The change of these revisions. If the caller names `keys`, it consists of those. */
  changeOf(revisions: Range, keys: readonly string[]): RecentChange {
    const entries = this.#entries.filter(({ range }) => overlap(range, revisions));
    const names = keys.length > 0 ? new Set(keys.map(cleanKey)) : this.#namesOf(revisions, entries);
    const hasKeyIn = names === undefined ? () => true : subtreeTest(names);
    // A commit may include other callers' revisions.
    const isOwn = (mark: Mark): boolean =>
      'item' in mark ? hasKeyIn(mark.item) : mark.names.some((name) => names?.has(name) ?? true);
    return {
      names,
      isListed: keys.length > 0,
      hasKeyIn,
      marks: entries.flatMap(({ marks }) => marks.filter(isOwn)),
    };
  }

  #add(range: Range, commit: Commit | undefined, marks: readonly Mark[]): void {
    const entries = this.#entries;
    let size = commit?.names?.size ?? 0;
    for (const mark of marks) size += 'item' in mark ? 1 : mark.names.length;
    entries.push({ range, commit, marks, size });
    this.#size += size;
    while (entries.length > 1 && (entries.length > MAX_ENTRIES || this.#size > MAX_SIZE))
      this.#size -= entries.shift()?.size ?? 0;
  }

  #commitOf(revision: number): Commit | undefined {
    return this.#entries.findLast(
      ({ range, commit }) => commit !== undefined && range.from <= revision && revision <= range.to,
    )?.commit;
  }

  /** The keys that these revisions have changed; undefined if that isn't known for one of them. */
  #namesOf({ from, to }: Range, entries: readonly Entry[]): ReadonlySet<string> | undefined {
    if (from > to) return new Set();
    if (this.#commitOf(from) === undefined || this.#commitOf(to) === undefined) return undefined;
    const parts = entries
      .flatMap(({ commit }) => commit ?? [])
      .flatMap(({ names, namesByRevision }) =>
        namesByRevision === undefined
          ? [names]
          : [...namesByRevision].filter(([one]) => from <= one && one <= to).map(([, some]) => some),
      );
    if (parts.length === 1) return parts[0];
    return parts.includes(undefined) ? undefined : new Set(parts.flatMap((some) => [...(some ?? [])]));
  }
}

function overlap(a: Range, b: Range): boolean {
  return Math.max(a.from, b.from) <= Math.min(a.to, b.to);
}

/** Returns a test of whether a subtree has one of the names. It is a binary search, so a name's depth costs nothing. */
function subtreeTest(names: ReadonlySet<string>): (subtree: string) => boolean {
  let sorted: readonly string[] | undefined;
  const hasPrefix = (prefix: string): boolean => {
    sorted ??= [...names].sort();
    return sorted[firstIndex(sorted, (name) => name >= prefix)]?.startsWith(prefix) ?? false;
  };
  return (subtree) => names.has(subtree) || hasPrefix(textPrefix(subtree) ?? `${subtree}/`);
}
