/**
 * Which files a wait concerns: those that its change has marked dirty, those of the `for_each` items that it has
 * changed, and those that read one of its keys, which each file's `FileReads` decides.
 */
import type { Mirror } from '../../backends/index.ts';
import { type FileSet, itemKeyOf, KeyUses, type ManagedFile } from '../desired/index.ts';
import type { RecentChange } from './recent-changes.ts';

export interface ConcernDeps {
  readonly files: FileSet;
  /** The files that get a new definition once their group is idle, and may read one of these keys with it. */
  awaitingRedefinition(names: ReadonlySet<string>): Iterable<ManagedFile>;
}

/** The files that a wait for one change concerns. The cost of finding them doesn't depend on unrelated files. */
export class Concern {
  readonly change: RecentChange;
  readonly #revision: number;
  readonly #deps: ConcernDeps;
  readonly #marked: ReadonlySet<ManagedFile>;
  /** What the indexes have yielded for the keys of the change, as of the last {@link find}. */
  #candidates: ReadonlyMap<ManagedFile, ReadonlySet<string>> = new Map();
  #redefined: ReadonlySet<ManagedFile> = new Set();

  constructor(change: RecentChange, revision: number, deps: ConcernDeps) {
    this.change = change;
    this.#revision = revision;
    this.#deps = deps;
    this.#marked = new Set(change.marks.map(({ file }) => file));
  }

  /** The files that are concerned now, in order. A render may add or drop a file, since it shows what the file reads. */
  find(): readonly ManagedFile[] {
    const { files } = this.#deps;
    const { names } = this.change;
    this.#candidates = new Map(names && files.candidates(names));
    this.#redefined = new Set(names && this.#deps.awaitingRedefinition(names));
    // The index lacks the keys of a file whose reads are unknown, or that is about to be rendered again.
    const others = names === undefined ? files : files.behind;
    const found = new Set([...this.#marked, ...this.#candidates.keys(), ...this.#redefined, ...others]);
    return files.inOrder([...found].filter((file) => this.includes(file)));
  }

  /** Whether a file from the last {@link find} is still concerned. */
  includes(file: ManagedFile): boolean {
    const { hasKeyIn } = this.change;
    const { resource, reads } = file;
    // Of the files that are no longer managed, only those that were removed with their item have a result.
    if (!this.#deps.files.has(file) && !resource.absent) return false;
    if (this.#marked.has(file) || this.#redefined.has(file)) return true;
    // The keys of an item decide whether its file exists, whatever the template reads.
    const item = itemKeyOf(resource);
    if (item !== undefined && (resource.absent || file.matchedRevision === 0) && hasKeyIn(item)) return true;
    return reads.concernsWait(this.change, this.#revision, this.#candidates.get(file) ?? []);
  }

  /** The keys of the change that none of the `concerned` files reads, or has as its item. */
  unreadKeys(concerned: readonly ManagedFile[], keys: Pick<Mirror, 'get' | 'withPrefix'>): string[] {
    const unread = new Set(this.change.names);
    const strike = (file: ManagedFile, names: Iterable<string>, isRead: (name: string) => boolean): void => {
      const lookups = file.resource.absent ? undefined : file.renderer.dependencies;
      const uses = lookups?.listings && new KeyUses(lookups, file.resource, keys);
      // A key that the file is rendered again for may still be one that it doesn't use.
      const isIgnored = (name: string): boolean =>
        keys.get(name) !== undefined && lookups?.isAffectedBy(name) === true && uses?.reads(name) === false;
      for (const name of names) if (unread.has(name) && isRead(name) && !isIgnored(name)) unread.delete(name);
    };
    for (const mark of this.change.marks) if ('names' in mark) strike(mark.file, mark.names, () => true);
    for (const file of concerned) {
      const item = itemKeyOf(file.resource);
      if (item !== undefined) unread.delete(item);
      const names = file.reads.areKnown ? (this.#candidates.get(file) ?? []) : unread;
      strike(file, names, (name) => file.reads.mayRead(name));
    }
    return [...unread];
  }
}
