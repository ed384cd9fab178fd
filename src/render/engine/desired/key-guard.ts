import {
  ENVIRONMENT,
  type History,
  inSubtrees,
  type LayerKeys,
  Mirror,
  outermostSubtrees,
  textPrefix,
  variableFor,
} from '../../backends/index.js';
import type { Resource } from '../../confdir/index.js';
import type { Dependencies } from '../../template/index.js';
import {
  absentKeys,
  backendOf,
  hasHistory,
  isRevisionLost,
  type KeyUse,
  keysMissing,
  overlaps,
  sourceBehind,
  sourceChanged,
  unusedKeys,
} from '../core/guards.js';
import type { EntryWarning, GuardReason, Warning } from '../core/reasons.js';
import type { FileNow } from '../disk/files.js';
import { sha256 } from '../disk/observe.js';
import type { StoredRecord } from '../disk/records.js';
import type { Sensitivity } from '../sensitive/sensitivity.js';

/** What follows the directory in which a pattern searches. */
const FROM_FIRST_WILDCARD = /\/[^/]*[*?[].*/;

/** A render: its resource, its keys, and what it has looked up in them. */
export interface KeyLookups {
  readonly resource: Resource;
  readonly keys: Mirror;
  readonly dependencies: Dependencies | undefined;
}

export interface KeyGuardDeps {
  /** Whether a file is kept if the store has none of its keys. A one-shot run replaces it, as confd does. */
  readonly distrustsEmptyStore: boolean;
  /** `--accept-source` */
  readonly acceptsSource: boolean;
  /** The keys that conf.d registers. They come back by themselves in a store that has lost everything. */
  readonly registeredKeys: () => ReadonlySet<string>;
  /** Earlier revisions of the keys, if the source can be asked for them. */
  readonly history: History | undefined;
  readonly sensitivity: Pick<Sensitivity, 'outputRedactor'>;
  readonly stopping: AbortSignal;
}

/**
 * Protects one file from keys that are older than it, or have been lost. `core/guards.ts` decides; this class remembers
 * what those decisions need. What has to survive a restart goes into the file's record.
 */
export class KeyGuard {
  readonly #record: StoredRecord;
  readonly #deps: KeyGuardDeps;
  #isEdited: boolean;
  /** The revision at which the file was last up to date in this process; undefined if it hasn't been. */
  #upToDateAt: number | undefined;
  /** The `Mirror.epoch` to which the record's `populated` belongs; undefined if that is from an earlier process. */
  #epoch: number | undefined;
  /** The entries of `keys` that have had keys in this process. */
  readonly #everPopulated = new Set<string>();
  #warnings: Readonly<Record<'unused' | 'absent', EntryWarning | undefined>> = {
    unused: undefined,
    absent: undefined,
  };

  /** `isEdited`: the resource or its template was changed while confetd was stopped. */
  constructor(record: StoredRecord, isEdited: boolean, deps: KeyGuardDeps) {
    this.#record = record;
    this.#isEdited = isEdited;
    this.#deps = deps;
  }

  /** The resource or its template has changed since the file was last up to date. */
  get isEdited(): boolean {
    return this.#isEdited;
  }

  /** Entries of `keys` that an edit has left unused, or that had no key when a blocked file was taken over. */
  get warnings(): Readonly<Record<'unused' | 'absent', EntryWarning | undefined>> {
    return this.#warnings;
  }

  onEdited(): void {
    this.#isEdited = true;
  }

  onUpToDate(revision: number): void {
    this.#isEdited = false;
    this.#upToDateAt = revision;
  }

  /** Accepts the source as it is, whatever the file was made from, and even if there are no keys for it. */
  accept(): void {
    const { applied } = this.#record.value;
    this.#isEdited = false;
    this.#record.update({
      accepted: true,
      lostRevision: false,
      lostKeys: false,
      applied: applied && { ...applied, origin: '' },
    });
  }

  /** Blocks a file that would otherwise go back to another history, or to an earlier revision. */
  checkSource(keys: Mirror, changedWhileStopped = false): GuardReason | undefined {
    if (keys.isCorrupt) return { code: 'SourceCorrupt' };
    const { applied: file = { origin: '', revision: 0, madeFromKeys: false }, lostRevision } =
      this.#record.value;
    const input = { file, source: keys, lostRevision, changedWhileStopped };
    const reason = sourceChanged(input) ?? sourceBehind(input);
    if (reason === undefined) return undefined;
    if (this.#acceptsSource) {
      this.accept();
      return undefined;
    }
    if (isRevisionLost(input)) this.#record.update({ lostRevision: true });
    return reason;
  }

  /** Decides whether an existing file that differs may be replaced. */
  async checkReplacement(lookups: KeyLookups, file: FileNow): Promise<GuardReason | undefined> {
    return (await this.#checkOldCopy(lookups.keys, file)) ?? (await this.#checkKeys(lookups));
  }

  /** Records a render that wasn't blocked. */
  onPassed(lookups: KeyLookups): void {
    const { resource, keys, dependencies } = lookups;
    this.#updateWarnings(lookups);
    const read = dependencies?.found === true ? entriesRead(lookups) : [];
    const populated = populatedEntries(keys, resource);
    if (resource.subtrees.length > 1) for (const subtree of populated) this.#everPopulated.add(subtree);
    this.#epoch = keys.epoch;
    this.#record.update({
      lostKeys: false,
      populated: keys.layers.flatMap((layer) =>
        read.filter((subtree) => hasKeys(layer, subtree)).map((subtree) => entryIn(layer, keys, subtree)),
      ),
    });
  }

  /** Warns if a file is about to be replaced after the last of its keys, or of one entry of `keys`, was deleted. */
  deletionWarning({ resource, keys, dependencies }: KeyLookups, exists: boolean): Warning | undefined {
    const warning = { code: 'KeysDeleted', backend: backendOf(keys.origin) } as const;
    if (foundNone(dependencies))
      return exists && this.#record.value.applied?.madeFromKeys !== false
        ? { ...warning, keys: [] }
        : undefined;
    const emptied = resource.subtrees.find(
      (subtree) => this.#everPopulated.has(subtree) && !hasKeys(keys, subtree),
    );
    return emptied === undefined ? undefined : { ...warning, keys: [emptied] };
  }

  /** Whether a render has failed in a store without any key for it, which may be the wrong store. */
  isStoreSuspect(lookups: KeyLookups): boolean {
    const isSuspect = this.#isUnknown && this.#appliesTo(lookups) && foundNone(lookups.dependencies);
    return isSuspect && countKeys(lookups.keys, lookups.resource.subtrees, 1) === 0;
  }

  /** The flag only applies until the file is up to date for the first time: it doesn't accept later changes. */
  get #acceptsSource(): boolean {
    return this.#deps.acceptsSource && this.#upToDateAt === undefined;
  }

  /** Whether this daemon has neither written the file nor been asked to replace it. */
  get #isUnknown(): boolean {
    const { applied, accepted } = this.#record.value;
    return applied === undefined && !accepted;
  }

  #appliesTo({ resource, keys }: KeyLookups): boolean {
    const { distrustsEmptyStore, acceptsSource } = this.#deps;
    // The environment isn't a store that could be lost.
    return distrustsEmptyStore && !acceptsSource && !resource.absent && keys.origin !== ENVIRONMENT;
  }

  /**
   * Blocks a file that has changed while confetd was stopped, if the keys may be older than it. If an old copy of the
   * data directory was put back, the record is as old as the keys, so the newer file looks like an edit by hand.
   */
  async #checkOldCopy(keys: Mirror, file: FileNow): Promise<GuardReason | undefined> {
    const { applied } = this.#record.value;
    if (this.#upToDateAt !== undefined || this.#deps.acceptsSource || applied === undefined) return undefined;
    if (!hasHistory(applied.origin) || sha256(file.content) === applied.sha256) return undefined;
    if (await this.#record.isOldCopy(file)) this.#record.update({ lostRevision: true });
    return this.checkSource(keys, true);
  }

  /** Blocks a file that would lose its keys, unless they were deleted. */
  async #checkKeys(lookups: KeyLookups): Promise<GuardReason | undefined> {
    const { applied, lostKeys } = this.#record.value;
    const isEdit = this.#appliesTo(lookups) && (this.#isEdited || lostKeys);
    const isTakeover = this.#appliesTo(lookups) && this.#isUnknown;
    const use = isEdit || isTakeover ? this.#keyUse(lookups) : undefined;
    const vanished = await this.#vanished(lookups);
    const reason = keysMissing({
      origin: vanished?.origin ?? lookups.keys.origin,
      edit:
        use && isEdit
          ? { use, madeFromKeys: applied?.madeFromKeys === true, read: applied?.read ?? [] }
          : undefined,
      takeover: use && isTakeover ? { use: this.#inStore(use, lookups), wasBlocked: lostKeys } : undefined,
      vanished: vanished?.entries ?? [],
    });
    if (reason === undefined) return undefined;
    // The next start can find vanished keys again, but it can't know of an edit, or that the store was empty.
    if (reason.kind !== 'vanished') this.#record.update({ lostKeys: true });
    // A name without a leading slash isn't that of a key: it may be a value that the template has passed by mistake.
    const redact = this.#deps.sensitivity.outputRedactor([lookups.resource]);
    return {
      ...reason,
      keys: reason.keys.map((name) => (use?.relative.includes(name) === true ? redact(name) : name)),
    };
  }

  /**
   * The entries of `keys` whose keys are gone, although the source hasn't seen them being deleted: it was disconnected
   * or confetd wasn't running, so the store may have lost its data. Each layer is examined by itself, because the keys
   * of the others would hide its loss.
   */
  async #vanished({ resource, keys, dependencies }: KeyLookups) {
    const { applied, populated } = this.#record.value;
    const isAccepted = applied === undefined || applied.origin === '' || this.#acceptsSource;
    if (isAccepted || this.#epoch === keys.epoch) return undefined;
    for (const layer of keys.layers) {
      const { origin } = layer;
      const lost = resource.subtrees
        .filter(
          (subtree) =>
            (resource.absent && layer === keys) || populated.includes(entryIn(layer, keys, subtree)),
        )
        .filter((subtree) => !hasKeys(layer, subtree) || (!resource.absent && foundNone(dependencies)));
      if (lost.length === 0 || origin === ENVIRONMENT) continue;
      if (hasHistory(origin) && (await this.#existedAt(origin, lost, this.#upToDateAt || applied.revision)))
        continue;
      return { origin, entries: lost.map((subtree) => (textPrefix(subtree) ?? subtree) || '/') };
    }
    return undefined;
  }

  /** Whether the store's history shows that it had keys in the subtrees, which must then have been deleted. */
  async #existedAt(origin: string, subtrees: readonly string[], revision: number): Promise<boolean> {
    const { history, stopping } = this.#deps;
    // The member of this process shares its data directory with the records, so checkSource notices a loss.
    if (history === undefined) return true;
    try {
      const past = new Mirror(await history.loadAt(subtrees, revision, stopping));
      const store = past.layers.find((layer) => layer.origin === origin) ?? past;
      return subtrees.every((subtree) => hasKeys(store, subtree));
    } catch {
      // The revision is compacted, or the store can't be reached.
      return false;
    }
  }

  /** Each warning lasts until its cause is gone, or until a restart. */
  #updateWarnings(lookups: KeyLookups): void {
    const { applied, lostKeys } = this.#record.value;
    const { unused, absent } = this.#warnings;
    const read = [...(unused?.keys ?? []), ...(this.#isEdited || lostKeys ? (applied?.read ?? []) : [])];
    const expected = this.#isUnknown && lostKeys ? lookups.resource.subtrees : (absent?.keys ?? []);
    if (lookups.resource.absent || read.length + expected.length === 0) return;
    const use = this.#keyUse(lookups);
    this.#warnings = { unused: unusedKeys(use, read), absent: absentKeys(use, expected) };
  }

  #keyUse(lookups: KeyLookups): KeyUse {
    const { resource, keys, dependencies } = lookups;
    const found = dependencies?.found === true ? 'some' : 'none';
    return {
      subtrees: resource.subtrees,
      populated: populatedEntries(keys, resource),
      named: [...(dependencies?.keys ?? [])],
      listed: [...listedDirectories(lookups)],
      relative: [...(dependencies?.relative ?? [])],
      found: this.#isUnknown && this.#foundOnlyRegistered(lookups) ? 'own' : found,
    };
  }

  /**
   * With several backends: what the render has found in the store, since defaults from another layer don't show that
   * the store has its data. Names that a higher layer supplies don't need the store.
   */
  #inStore(use: KeyUse, { keys }: KeyLookups): KeyUse {
    const index = keys.layers.findIndex(({ origin }) => origin === keys.origin);
    const [store, ...higher] = index < 0 ? [] : keys.layers.slice(index);
    if (store === undefined || store === keys) return use;
    const isSupplied = (name: string): boolean =>
      higher.some((layer) => hasKeys(layer, name) || variableFor(layer, name) !== undefined);
    const needed = [...use.named, ...use.listed].filter((name) => !isSupplied(name));
    if (needed.length === 0) return use;
    const registered = this.#deps.registeredKeys();
    const own = [...registered].filter(
      (key) => inSubtrees(needed, key) && store.get(key) !== undefined,
    ).length;
    const count = countKeys(store, needed, own + 1);
    if (count > own) return use;
    return { ...use, found: count === 0 ? 'none' : 'own' };
  }

  #foundOnlyRegistered({ keys, dependencies }: KeyLookups): boolean {
    const own = this.#deps.registeredKeys();
    if (!dependencies?.found || ![...own].some((key) => dependencies.isAffectedBy(key))) return false;
    return keys.withPrefix('').every(({ key }) => own.has(key) || !dependencies.isAffectedBy(key));
  }
}

/** The settings that decide which keys a resource finds, to notice that they were changed while confetd was stopped. */
export function scopeOf({ src, prefix, subtrees }: Resource): string {
  return JSON.stringify([src, prefix, subtrees]);
}

/** The entries of the resource's `keys` in which the render has looked. */
export function entriesRead(lookups: KeyLookups): readonly string[] {
  return lookups.resource.subtrees.filter((subtree) => {
    for (const names of [listedDirectories(lookups), lookups.dependencies?.keys ?? []])
      for (const name of names) if (overlaps(subtree, name)) return true;
    return false;
  });
}

/** Counts the keys in the subtrees, up to `limit`. */
export function countKeys(keys: LayerKeys, subtrees: readonly string[], limit: number): number {
  let count = 0;
  for (const subtree of outermostSubtrees(subtrees)) {
    if (count >= limit) break;
    if (subtree !== '' && keys.get(subtree) !== undefined) count++;
    keys.scan(subtree === '' ? '' : (textPrefix(subtree) ?? `${subtree}/`), () => ++count < limit);
  }
  return count;
}

/** The directories that the render has listed or searched, whether they exist or not. */
function* listedDirectories({ resource, dependencies }: KeyLookups): Generator<string> {
  if (dependencies === undefined) return;
  yield* dependencies.directories;
  for (const pattern of dependencies.patterns)
    if (!dependencies.relative.has(pattern)) yield resource.prefix + pattern.replace(FROM_FIRST_WILDCARD, '');
}

/** How a record names an entry of `keys` in one layer. The store's entries keep their names if layers are added. */
function entryIn(layer: LayerKeys, keys: Mirror, subtree: string): string {
  return layer.origin === keys.origin ? subtree : `${layer.origin} ${subtree}`;
}

function populatedEntries(keys: Mirror, { subtrees }: Resource): readonly string[] {
  return subtrees.filter((subtree) => hasKeys(keys, subtree));
}

function hasKeys(keys: LayerKeys, subtree: string): boolean {
  return countKeys(keys, [subtree], 1) > 0;
}

/** Whether the template reads keys, and has found none of them. */
function foundNone(dependencies: Dependencies | undefined): boolean {
  if (dependencies === undefined || dependencies.found) return false;
  const { keys, directories, patterns } = dependencies;
  return keys.size > 0 || directories.size > 0 || [...patterns].length > 0;
}
