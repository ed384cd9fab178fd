import { bulkLoad } from 'sorted-btree/extended/bulkLoad.js';
import { inSubtree } from '../../../backends/index.ts';
import { addCount, ConfetdError } from '../../../lib/index.ts';
import { filesNamed, truncatedList } from '../../../lib/text/index.ts';
import type { ResourceCounters } from '../../../proto/index.ts';
import type { Resource } from '../../confdir/index.ts';
import type { Warning } from '../../model/index.ts';
import type { KeysChanged } from '../keys/changes.ts';
import { KeyIndex } from '../keys/key-index.ts';
import type { ManagedFile } from './managed-file.ts';

/** Maximum number of files listed in an error. */
const MAX_NAMED = 20;
/** Entries per node of the tree of pending revisions. */
const NODE_SIZE = 32;

/** All managed files, indexed so that the cost of a change depends only on the files that it affects. */
export class FileSet {
  readonly #byDest = new Map<string, ManagedFile>();
  /** Ascending in the order in which the files were added. */
  readonly #order = new WeakMap<ManagedFile, number>();
  #added = 0;
  readonly #byKey = new KeyIndex<ManagedFile>();
  /** Files that see every change: they are being evaluated, or wait for the source to catch up. */
  readonly #unindexed = new Set<ManagedFile>();
  readonly #pending = new PendingRevisions<ManagedFile>();
  readonly #behind = new Set<ManagedFile>();
  readonly #withKeyWarnings = new Set<ManagedFile>();
  readonly #reportingDrift = new Set<ManagedFile>();
  readonly #itemCounters = new ItemCounters();

  [Symbol.iterator](): Iterator<ManagedFile> {
    return this.#byDest.values();
  }

  get size(): number {
    return this.#byDest.size;
  }

  /** The first revision that a file hasn't applied yet; Infinity if there is none. */
  get oldestPendingRevision(): number {
    return this.#pending.oldest;
  }

  /** At least the files that have a pending revision, or whose last reconcile or reload has left them behind their keys. */
  get behind(): ReadonlySet<ManagedFile> {
    return this.#behind;
  }

  /** At least the files whose last reconcile has skipped keys, or has retained expired ones. */
  get withKeyWarnings(): ReadonlySet<ManagedFile> {
    return this.#withKeyWarnings;
  }

  /** The files with `on_drift = "report"`. */
  get reportingDrift(): ReadonlySet<ManagedFile> {
    return this.#reportingDrift;
  }

  /** The sums for those of the resources that have a `for_each`. */
  itemCounters(resources: readonly Resource[]): readonly ResourceCounters[] {
    return this.#itemCounters.of(resources, this);
  }

  get(dest: string): ManagedFile | undefined {
    return this.#byDest.get(dest);
  }

  has(file: ManagedFile): boolean {
    return this.#byDest.get(file.dest) === file;
  }

  /** Adds a file to the set and its indexes. Must be called again after the file was redefined. */
  add(file: ManagedFile): void {
    if (!this.has(file)) this.#order.set(file, this.#added++);
    this.#byDest.set(file.dest, file);
    if (file.resource.onDrift === 'report') this.#reportingDrift.add(file);
    else this.#reportingDrift.delete(file);
    this.endEvaluation(file);
  }

  delete(file: ManagedFile): void {
    this.#byDest.delete(file.dest);
    this.#itemCounters.onRemoved(file);
    for (const index of [this.#byKey, this.#unindexed, this.#pending]) index.delete(file);
    for (const files of [this.#behind, this.#withKeyWarnings, this.#reportingDrift]) files.delete(file);
  }

  /** Makes a file see every change until {@link endEvaluation}, because its dependencies are unknown while it is rendered. */
  beginEvaluation(file: ManagedFile): void {
    this.#unindexed.add(file);
  }

  /**
   * Indexes a file by the keys that may make it dirty, and by those that its version on disk has read. The latter cause
   * no render, but a wait for one of them has to find the file.
   */
  endEvaluation(file: ManagedFile): void {
    const { selectors, awaitsRevision } = file.reads;
    this.#byKey.set(file, {
      keys: selectors.flatMap(({ keys }) => keys),
      prefixes: selectors.flatMap(({ prefixes }) => prefixes),
    });
    if (awaitsRevision) this.#unindexed.add(file);
    else this.#unindexed.delete(file);
  }

  /** Must be called after a file has been marked dirty, reconciled or reloaded. */
  refresh(file: ManagedFile): void {
    const { pendingRevision, warnings } = file;
    const include = (files: Set<ManagedFile>, isIncluded: boolean): unknown =>
      isIncluded ? files.add(file) : files.delete(file);
    this.#pending.set(file, pendingRevision ?? Number.POSITIVE_INFINITY);
    include(
      this.#behind,
      (pendingRevision ?? file.reason ?? file.outdated ?? file.notInEffect) !== undefined,
    );
    include(this.#withKeyWarnings, warnings.some(isKeyWarning));
  }

  /** Sorts files, including removed ones, in the order in which they were added. */
  inOrder(files: Iterable<ManagedFile>): readonly ManagedFile[] {
    return [...files].sort((a, b) => this.#compare(a, b));
  }

  /** The files that changed keys may affect, in order, each with the names that may matter to it. */
  candidates(
    names: NonNullable<KeysChanged['names']>,
  ): readonly (readonly [ManagedFile, ReadonlySet<string>])[] {
    const found: Map<ManagedFile, ReadonlySet<string>> = this.#byKey.lookup(names);
    for (const file of this.#unindexed) found.set(file, names);
    return [...found].sort(([a], [b]) => this.#compare(a, b));
  }

  /** Tells each file how many of its keys were deleted without a cause. For an item, those of its `for_each` count too. */
  onUnexplained({ names, version }: NonNullable<KeysChanged['unexplained']>): void {
    for (const [file, candidates] of this.candidates(names))
      file.guard.onUnexplained(file.reads.needsRender(candidates).length, version);
    const counts = new Map<string, number>();
    for (const { resource, guard } of this) {
      const root = resource.pattern?.root;
      if (root === undefined) continue;
      if (!counts.has(root)) counts.set(root, [...names].filter((name) => inSubtree(root, name)).length);
      guard.onUnexplained(counts.get(root) ?? 0, version);
    }
  }

  /**
   * Finds a file by its destination, or else by the name of its resource. Fails with `not_found`, which lists the known
   * files, or with `invalid_argument` if the resource has several files.
   */
  find(dest: string, name = ''): ManagedFile {
    const atDest = this.#byDest.get(dest);
    if (atDest !== undefined) return atDest;
    const all = [...this];
    const resources = all.map(({ resource }) => resource);
    const named = filesNamed(resources, name, dest).flatMap((file) => this.#byDest.get(file.dest) ?? []);
    if (named.length > 1)
      throw new ConfetdError(
        'invalid_argument',
        `resource ${name} has ${named.length} files: name one: ${list(named)}`,
      );
    const [only] = named;
    if (only !== undefined) return only;
    const known = all.length === 0 ? ': conf.d declares none' : `; there are: ${list(all)}`;
    throw new ConfetdError('not_found', `no resource has dest ${dest}${known}`);
  }

  #compare(a: ManagedFile, b: ManagedFile): number {
    return (this.#order.get(a) ?? 0) - (this.#order.get(b) ?? 0);
  }
}

/** The first revision that each file has yet to apply, and the oldest of all of them. */
export class PendingRevisions<File> {
  readonly #byFile = new Map<File, number>();
  /** The number of files for each revision, in order. */
  readonly #counts = bulkLoad<number, number>([], [], NODE_SIZE, (a, b) => a - b);

  /** Infinity if no revision is pending. */
  get oldest(): number {
    return this.#counts.minKey() ?? Number.POSITIVE_INFINITY;
  }

  /** `revision` is Infinity if none is pending for the file. */
  set(file: File, revision: number): void {
    this.delete(file);
    if (revision === Number.POSITIVE_INFINITY) return;
    this.#byFile.set(file, revision);
    addCount(this.#counts, revision, 1);
  }

  delete(file: File): void {
    const revision = this.#byFile.get(file);
    if (revision === undefined) return;
    this.#byFile.delete(file);
    addCount(this.#counts, revision, -1);
  }
}

type Sums = Omit<ResourceCounters, 'name' | 'dest'>;

const ZERO: Sums = {
  renders: 0,
  renderMs: 0,
  failures: 0,
  swaps: 0,
  drifts: 0,
  reloads: 0,
  failedReloads: 0,
};

/** Sums the counters of the files of each `for_each`. Removed files stay included, because Prometheus takes a decrease for a restart. */
class ItemCounters {
  /** By the name of the resource. */
  readonly #ofRemoved = new Map<string, Sums>();

  onRemoved(file: ManagedFile): void {
    const name = file.resource.item?.of;
    if (name !== undefined)
      this.#ofRemoved.set(name, addCounters(this.#ofRemoved.get(name) ?? { ...ZERO }, file));
  }

  of(resources: readonly Resource[], files: Iterable<ManagedFile>): readonly ResourceCounters[] {
    const sums = new Map<string, ResourceCounters>();
    for (const { name, dest, forEach } of resources)
      if (forEach !== undefined) sums.set(name, { name, dest, ...(this.#ofRemoved.get(name) ?? ZERO) });
    for (const file of files) {
      const sum = sums.get(file.resource.item?.of ?? '');
      if (sum !== undefined) addCounters(sum, file);
    }
    return [...sums.values()];
  }
}

function addCounters(sums: Sums, { history: { totals }, drift }: ManagedFile): Sums {
  sums.renders += totals.renders;
  sums.renderMs += totals.renderMs;
  sums.failures += totals.failures;
  sums.swaps += totals.swaps;
  sums.drifts += drift.count;
  sums.reloads += totals.reloads;
  sums.failedReloads += totals.failedReloads;
  return sums;
}

export function isKeyWarning({ code }: Warning): boolean {
  return code === 'KeysSkipped' || code === 'KeysRetained';
}

function list(files: readonly ManagedFile[]): string {
  return truncatedList(
    files.map(({ dest }) => dest),
    MAX_NAMED,
  );
}
