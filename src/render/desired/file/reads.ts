import { inSubtrees, isWithin } from '../../../backends/index.ts';
import type { Dependencies } from '../../../templates/index.ts';
import type { Resource } from '../../confdir/index.ts';
import { type FileRecord, isLeftover, type ReadSet, type Reason } from '../../model/index.ts';
import { decidingSubtrees, itemKeyOf } from '../definitions/definition.ts';
import { mayContain } from '../definitions/items.ts';
import type { Selector } from '../keys/key-index.ts';
import { isInReadSet, readSetOf, selectorOfReadSet } from '../keys/read-set.ts';
import { selectorOf, selectorOfSubtrees } from '../keys/selector.ts';
import { formerSubtrees } from '../lists.ts';

/** What {@link FileReads} needs to know of its `ManagedFile`. */
export interface ReadingFile {
  readonly resource: Resource;
  readonly record: { readonly value: Partial<Pick<FileRecord, 'applied' | 'keptEdit'>> };
  readonly renderer: { readonly dependencies: Dependencies | undefined };
  readonly reason: Reason | undefined;
  readonly reloadFailure: Reason | undefined;
  readonly pendingRevision: number | undefined;
}

/**
 * How much is known of the keys that a file reads or contains.
 * - `complete`: they are all in the read sets of the latest render and of the version on disk.
 * - `partial`: the template fails, and the record doesn't say what the file on disk was made from, as when confetd has
 *   just taken it over. The file may contain any of its `keys`. Also for a new file with `keys` whose template can't be
 *   loaded.
 * - `none`: the template hasn't run and the record can't stand in for it, or the file has missed a change since,
 *   because its group has stalled. Also for a file that is to be removed, since that isn't rendered.
 */
export type KnownReads = 'complete' | 'partial' | 'none';

/** What an evaluation of the file has found. */
export interface EvaluatedReads {
  /** The failure or guard that keeps the old file. */
  readonly reason: Reason | undefined;
  readonly known: KnownReads;
  /** The template seems to misspell a key. The key that it may mean is one that it hasn't looked up. */
  readonly hasMisspelling: boolean;
  /** A change has arrived during the evaluation, and may be missing from its render. */
  readonly hasNewerChange: boolean;
}

/** The change that a caller waits for. */
export interface AwaitedChange {
  /** Undefined if the change is no longer remembered, or hasn't arrived. It may then have changed any key. */
  readonly names: ReadonlySet<string> | undefined;
  /** The caller has named the keys. Otherwise, `names` lacks those that the renderer doesn't follow. */
  readonly isListed: boolean;
  readonly hasKeyIn: (subtree: string) => boolean;
}

/**
 * Which keys a file reads. Two questions are asked about a changed key:
 *
 * 1. **Must the file be rendered again?** See {@link needsRender}. It must if the latest render has looked the key up,
 *    whether or not the key existed. No other key can change the result.
 * 2. **Does a wait for the key concern the file?** See {@link concernsWait}. It does if the latest render has read the
 *    key, or the version on disk has, because the service still uses that version's values.
 *
 * The answers differ only while the file is failed or blocked, or while its reads aren't known, as before its first
 * render. Whatever isn't known is replaced by the resource's `keys`, which contain all that the template can read.
 *
 * ## Example
 * A resource has `keys = ["/web"]`. Its template reads `/web/pool`, and then the address of the pool that this names.
 * The pool is `blue`, and the file is up to date. Then these keys are put, one after the other:
 *
 * | key               | renders | concerns a wait | why                                                             |
 * |-------------------|---------|-----------------|-----------------------------------------------------------------|
 * | `/web/owner`      | no      | no              | Nothing has read it.                                            |
 * | `/web/pool=green` | yes     | yes             | The render fails, because `/web/green/addr` doesn't exist.      |
 * | `/web/blue/addr`  | no      | yes             | A render would fail again, but the file has the old address.    |
 * | `/web/green/addr` | yes     | yes             | The failed render has looked for it. Now the file is replaced.  |
 *
 * The opposite case is a file that is blocked for too few keys. Any of its `keys` renders it again, since that may end
 * the block, and yet a wait for a key that it has never read succeeds.
 */
export class FileReads {
  readonly #file: ReadingFile;
  /**
   * Which changes may alter the result of the last evaluation.
   * - `lookups`: only those of the keys that the render has looked up. This is the usual case.
   * - `subtrees`: those of any key that the resource can see, because the lookups are unknown or a guard looks beyond
   *   them.
   * - `revision`: any new revision, because the file is blocked by the state of the source, not by its own keys.
   */
  #dependsOn: 'lookups' | 'subtrees' | 'revision' = 'subtrees';
  /**
   * What the latest finished render has read, even if it failed. Unlike `renderer.dependencies`, it stays whole while
   * the next render runs. Undefined before the first render, and if the file has missed a change since the latest.
   * `readSet` is only a cache.
   */
  #latest: { readonly lookups: Dependencies; readSet?: ReadSet } | undefined;
  #known: KnownReads = 'none';
  /** The file's keys or template have changed since the latest render, so the next one may look up other keys. */
  #isStale = false;

  constructor(file: ReadingFile) {
    this.#file = file;
  }

  // Must the file be rendered again?

  /** Returns those of the changed keys for which it must. */
  needsRender(changed: Iterable<string>): readonly string[] {
    const lookups = this.#decidingLookups;
    if (lookups !== undefined) return [...changed].filter((name) => lookups.isAffectedBy(name));
    const subtrees = [...this.#file.resource.subtrees, ...this.#releasingSubtrees];
    return [...changed].filter((name) => inSubtrees(subtrees, name));
  }

  /** Any new revision may unblock the file, whichever keys it changes, as when the source lags behind the file. */
  get awaitsRevision(): boolean {
    const { keptEdit } = this.#file.record.value;
    // An emergency edit gets its baseline with the revision at which the source has caught up.
    return this.#dependsOn === 'revision' || (keptEdit !== undefined && keptEdit.baseline === undefined);
  }

  /** Undefined during an evaluation, and while a guard looks at all of the resource's `keys`. */
  get #decidingLookups(): Dependencies | undefined {
    return this.#dependsOn === 'subtrees' ? undefined : this.#file.renderer.dependencies;
  }

  /** The {@link #formerSubtrees}, for as long as their deletion may show that the edit was no typing mistake. */
  get #releasingSubtrees(): readonly string[] {
    return this.#dependsOn === 'subtrees' ? this.#formerSubtrees : [];
  }

  // Does a wait concern the file?

  /** `indexed` are the keys of the change that match the file's {@link selectors}. */
  concernsWait(change: AwaitedChange, revision: number, indexed: Iterable<string>): boolean {
    const { names, isListed, hasKeyIn } = change;
    const { resource, reason, pendingRevision = Number.POSITIVE_INFINITY } = this.#file;
    if (isLeftover(reason)) {
      // The repeated deletion of a prefix names only that, which may be above the item.
      const item = itemKeyOf(resource);
      const concerns = (name: string): boolean =>
        this.hasRead(name) || (item !== undefined && inSubtrees([name], item));
      return names === undefined || [...names].some(concerns);
    }
    // The file of a deleted item isn't rendered, but has its values until it is gone, which a pause or a guard can delay.
    if (resource.absent) {
      const applied = this.#appliedReadSet;
      if (names === undefined) return applied !== undefined && resource.subtrees.some(hasKeyIn);
      return [...indexed].some((name) => isInReadSet(applied, name));
    }
    if (!isListed && this.#hasUnfollowedKeys) return true;
    // An earlier change may make the file read other keys, which only its render will show.
    const awaitsRender = this.#isStale && pendingRevision <= revision;
    if (names === undefined || this.#known === 'none') return resource.subtrees.some(hasKeyIn);
    if (awaitsRender && resource.subtrees.some(hasKeyIn)) return true;
    for (const name of this.areKnown ? indexed : names) if (this.mayRead(name)) return true;
    return false;
  }

  /** The latest render or the version on disk has read the key. */
  hasRead(name: string): boolean {
    const { resource, reason } = this.#file;
    const isVisible = inSubtrees(decidingSubtrees(resource), name);
    const applied = this.#appliedReadSet;
    if (isLeftover(reason) && applied !== undefined)
      return (resource.item !== undefined && isVisible) || isInReadSet(applied, name);
    if (resource.absent) return isVisible || inSubtrees(this.#releasingSubtrees, name);
    // The version on disk still contains the keys that an edit of the resource hides.
    if (!isVisible && !inSubtrees(this.#formerSubtrees, name)) return false;
    // A render that reads `/web/port` may also depend on `/web/admin`, only because that key shows that `/web` exists.
    // Such a key is in the lookups, but not in the read set. A wait for it must not fail for an old problem of the
    // file. The exception is a file that also has a `reloadFailure`: the key may have changed the version on disk,
    // which the service hasn't loaded, so a successful wait would claim an effect that the key hasn't had.
    const isKept = reason !== undefined && this.#file.reloadFailure === undefined;
    if (this.#latest?.lookups.isAffectedBy(name) && (!isKept || isInReadSet(this.#latestReadSet, name)))
      return true;
    return isInReadSet(applied, name);
  }

  /** Like {@link hasRead}, but a file whose reads aren't all known counts as reading its `keys`. */
  mayRead(name: string): boolean {
    if (this.hasRead(name)) return true;
    const { resource, reason } = this.#file;
    if (isLeftover(reason)) return false;
    if (this.#known === 'partial') return mayContain(resource, name);
    return this.#known === 'none' && inSubtrees(decidingSubtrees(resource), name);
  }

  /**
   * The file on disk is kept, and may contain keys that an edit of the resource has hidden, and whose changes the
   * renderer no longer gets. The deletion of a range names no keys, so a wait for one has to include such a file.
   * Otherwise `del --prefix --wait` would succeed while the file still has the deleted keys.
   */
  get #hasUnfollowedKeys(): boolean {
    const { reason, resource } = this.#file;
    // A daemon follows the `hidden` keys for as long as that block lasts.
    if (reason === undefined || (reason.code === 'KeysMissing' && reason.hidden !== undefined)) return false;
    return this.#formerSubtrees.some((former) => !isWithin(resource.subtrees, former));
  }

  // For the index of files, previews and advice.

  /** Select at least the keys that need a render and, if the reads {@link areKnown}, those that concern a wait. */
  get selectors(): readonly Selector[] {
    const applied = this.#appliedReadSet;
    return [
      selectorOf(this.#file.resource, this.#decidingLookups),
      selectorOfSubtrees(this.#releasingSubtrees),
      ...(applied === undefined ? [] : [selectorOfReadSet(applied)]),
    ];
  }

  /** The file contains no keys but those that it {@link hasRead}. See {@link KnownReads}. */
  get areKnown(): boolean {
    return this.#known === 'complete';
  }

  /** A render has ended, perhaps with an error, and the file has missed no change since. */
  get hasLookups(): boolean {
    return this.#latest !== undefined;
  }

  /** What the latest render and the version on disk have read, in that order, as far as each is known. */
  get readSets(): readonly ReadSet[] {
    return [this.#latestReadSet, this.#appliedReadSet].filter((set) => set !== undefined);
  }

  /** Those of the changed keys that the file on disk contains, but that its failing template no longer reaches. */
  unreached(changed: Iterable<string>): readonly string[] {
    const lookups = this.#decidingLookups;
    return [...changed].filter((name) => lookups?.isAffectedBy(name) === false && this.hasRead(name));
  }

  get #latestReadSet(): ReadSet | undefined {
    const latest = this.#latest;
    if (latest !== undefined) latest.readSet ??= readSetOf(this.#file.resource.prefix, latest.lookups);
    return latest?.readSet;
  }

  get #appliedReadSet(): ReadSet | undefined {
    return this.#file.record.value.applied?.readSet;
  }

  /** The resource's `keys` from before an edit, if the version on disk was made from those. */
  get #formerSubtrees(): readonly string[] {
    return formerSubtrees(this.#file.resource, this.#file.record.value.applied);
  }

  // What `ManagedFile` reports.

  /** The definition or some keys have changed. If those are named, only one that has been looked up counts. */
  onChanged(names?: readonly string[]): void {
    this.#isStale ||= names?.some((name) => this.#latest?.lookups.isAffectedBy(name)) ?? true;
  }

  /** Until the evaluation ends, any of the resource's `keys` needs a render, since this one may read other keys. */
  onTaken(): void {
    this.#dependsOn = 'subtrees';
  }

  onEvaluated({ reason, known, hasMisspelling, hasNewerChange }: EvaluatedReads): void {
    const { resource, renderer } = this.#file;
    const code = reason?.code;
    if (code === 'SourceBehind' || code === 'SourceChanged' || code === 'SourceCorrupt')
      this.#dependsOn = 'revision';
    // The guards against lost keys also look at keys that the render hasn't read. For example, the block for an edit
    // that loses a list ends when the keys of the old list are deleted.
    else if (code === 'TooFewKeys' || code === 'KeysMissing' || hasMisspelling) this.#dependsOn = 'subtrees';
    else this.#dependsOn = 'lookups';
    const lookups = resource.absent ? undefined : renderer.dependencies;
    this.#latest = lookups && { lookups };
    this.#known = resource.absent ? 'none' : known;
    this.#isStale = hasNewerChange;
  }

  /**
   * Called instead of {@link onEvaluated} if the template hasn't been run, because the group has stalled or after an
   * unexpected error. If a change was waiting, the old lookups no longer say what the file would read, so they are
   * dropped. Otherwise a wait for a key that only the missed render would read could succeed.
   */
  onSkipped(): void {
    this.#dependsOn = this.#isStale ? 'subtrees' : 'lookups';
    if (!this.#isStale) return;
    this.#latest = undefined;
    this.#known = 'none';
  }
}
