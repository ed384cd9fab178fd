import { dirname, join } from 'node:path';
import type { Mirror, Subtree } from '../../../backends/index.ts';
import { messageOf } from '../../../lib/index.ts';
import {
  type Item,
  instantiate,
  type ReservedDirectory,
  type Resource,
  type Staying,
} from '../../confdir/index.ts';
import type { RenderFiles } from '../../disk/index.ts';
import type { Policy } from '../../model/index.ts';
import { Claims } from './claims.ts';
import type { ConfigError } from './config-errors.ts';
import { parseScope, scopeOf } from './definition.ts';
import type { Declared, FormerFiles } from './former-files.ts';
import { type ItemSource, otherSource } from './item-source.ts';
import { ItemSet, type SkipWarning } from './items.ts';

/** Maximum number of items of one `for_each`. More are probably a mistake in its glob, so no new one gets a file. */
export const MAX_ITEMS = 10_000;
/** Up to this many items over the limit are an error only for callers that wait for their keys. */
const MAX_ATTRIBUTED = 100;

export interface ExpansionDeps {
  readonly files: Pick<RenderFiles, 'resolve' | 'version'>;
  readonly mirror: Mirror;
  readonly policy: Pick<Policy, 'isDaemon' | 'isDryRun' | 'isStateImplicit' | 'previewsOneShot'>;
  /** The files that earlier processes have created for items. */
  readonly knownItems: () => Promise<readonly KnownItem[]>;
  /** See `FileRecord.isLeftBehind`. */
  readonly isLeftBehind: (dest: string) => boolean;
  /** Undefined in a preview, which changes no record. */
  readonly formerFiles?: Pick<FormerFiles, 'find' | 'forget'> | undefined;
}

export interface KnownItem {
  readonly dest: string;
  readonly item: Item;
  /** See `scopeOf`; undefined if the file has never been applied, or was removed. */
  readonly scope: string | undefined;
  readonly source?: ItemSource | undefined;
  /** The file's swap or reload was interrupted, and must be finished without waiting for the keys. */
  readonly isUnfinished: boolean;
}

/** How the file of an item was written, if a one-shot run can't tell whether that item was deleted. */
const OTHER_INPUTS = {
  resource: 'with another dest or other keys',
  local: 'from variables or other files of keys',
  remote: 'from another store or command',
} as const;

export interface Expanded {
  readonly resources: readonly Resource[];
  readonly errors: readonly ConfigError[];
  readonly warnings: readonly SkipWarning[];
}

/** What has changed since the last expansion or update. The errors and warnings are all current ones. */
export interface ExpansionUpdate extends Expanded {
  /** Destinations that are no longer managed. */
  readonly removed: readonly string[];
}

/** A resource with a `for_each`. */
interface Parent {
  readonly resource: Resource;
  /** Undefined while the mirror lacks its keys. */
  readonly matches: ItemSet | undefined;
  /** Items that get no file, because there are more than {@link MAX_ITEMS}. */
  readonly overLimit: Set<string>;
  /** Files that are to be pruned, by destination. */
  readonly orphans: Map<string, Resource>;
}

/**
 * Determines the files of all resources: one each, or one per item for those with a `for_each`. `expand` computes all
 * of them. After that, `update` does work only for the items that `onChange` has seen come or go. Calls of `expand` and
 * `update` must not overlap.
 */
export class Expansion {
  readonly #deps: ExpansionDeps;
  readonly #reserved: readonly ReservedDirectory[];
  #declared: readonly Resource[] = [];
  #context: Declared = {};
  /** Whether the result of the last `expand` can be updated. */
  #isValid = false;
  #parents = new Map<string, Parent>();
  /**
   * The last known items, by the name of the resource. They stand in while the mirror lacks the keys of a `for_each`,
   * so that its files stay managed.
   */
  readonly #lastItems = new Map<string, ReadonlySet<string>>();
  /** By the same names: see {@link changedRevision}. */
  readonly #changedRevisions = new Map<string, number>();
  /**
   * The resources whose last item was seen being deleted, and which allow that. Their last file is removed in spite of
   * `min_entries`. Merely finding no item isn't enough, because the store may have lost its data.
   */
  readonly #emptied = new WeakSet<Resource>();
  #claims = new Claims([]);
  /** The current result, by destination. */
  #files = new Map<string, Resource>();
  readonly #conflicts = new Map<string, readonly ConfigError[]>();
  /**
   * Files created for items, by destination: only these are ever pruned. After `#loadItems`, this includes those of
   * earlier processes, so that the file of an item that was deleted while confetd was stopped is pruned too.
   */
  #created = new Map<string, Pick<KnownItem, 'item' | 'scope' | 'source'>>();
  /** The files from before an edit of `dest`, by destination. */
  #former = new Map<string, Resource>();
  readonly #foreign = new Map<string, Staying>();
  #areItemsLoaded = false;

  /** `reserved`: directories where no item may have a file, since its name comes from a key. */
  constructor(deps: ExpansionDeps, reserved: readonly ReservedDirectory[]) {
    this.#deps = deps;
    this.#reserved = reserved;
  }

  declare(resources: readonly Resource[], context: Declared = {}): void {
    this.#context = context;
    this.#declared = resources;
    this.invalidate();
    const names = new Set(resources.map(({ name }) => name));
    for (const byName of [this.#lastItems, this.#changedRevisions])
      for (const name of byName.keys()) if (!names.has(name)) byName.delete(name);
  }

  /** The resources with a `for_each`. */
  get parents(): readonly Resource[] {
    return this.#declared.filter(({ forEach }) => forEach !== undefined);
  }

  /** The files of items that belong to a run with another store or other settings. */
  get foreign(): ReadonlyMap<string, Staying> {
    return this.#foreign;
  }

  get isNeeded(): boolean {
    return this.#declared.some(({ forEach }) => forEach !== undefined);
  }

  /** Whether the items of every `for_each` are known. */
  get isComplete(): boolean {
    if (!this.isNeeded) return true;
    return this.#isValid && [...this.#parents.values()].every(({ matches }) => matches !== undefined);
  }

  /** Whether the file of a deleted item is still to be pruned, even if too few items prevent that for now. */
  isOrphan(dest: string): boolean {
    return this.#parentOf(dest)?.orphans.has(dest) === true;
  }

  /** The revision at which a resource was last seen to get or lose an item; 0 if it wasn't. */
  changedRevision(name: string): number {
    return this.#changedRevisions.get(name) ?? 0;
  }

  /** Follows keys that have just changed in the mirror. Returns whether they add or remove items. */
  onChange(names: ReadonlySet<string>): boolean {
    let isChanged = false;
    for (const { resource, matches } of this.#parents.values()) {
      const hadItems = matches !== undefined && matches.items.size > 0;
      if (matches?.onChange(names) !== true) continue;
      isChanged = true;
      this.#changedRevisions.set(resource.name, this.#deps.mirror.revision);
      if (matches.items.size > 0) this.#emptied.delete(resource);
      else if (hadItems && resource.forEach?.mayBeEmptied === true) this.#emptied.add(resource);
    }
    return isChanged;
  }

  /** Must be called when the mirror is loaded again, or a result could not be applied. */
  invalidate(): void {
    this.#isValid = false;
  }

  /**
   * Determines the files for the current keys. `covers` returns whether the mirror has all keys of a subtree. If it
   * doesn't, the items are unknown, so none are added and none removed.
   */
  async expand(covers: (subtrees: readonly Subtree[]) => boolean): Promise<Expanded> {
    this.#parents = new Map();
    this.#files.clear();
    this.#conflicts.clear();
    if (this.isNeeded) await this.#loadItems();
    this.#former = (await this.#deps.formerFiles?.find(this.#declared, this.#context)) ?? new Map();
    if (!this.isNeeded && this.#former.size === 0)
      return { resources: this.#declared, errors: [], warnings: [] };
    const reserved = this.#reserved.map(async (one) => ({
      ...one,
      directory: await this.#real(one.directory),
    }));
    this.#claims = new Claims(await Promise.all(reserved));

    this.#isValid = true;
    const single = this.#declared.filter(({ forEach }) => forEach === undefined);
    // A plain resource has taken the file over, so it no longer belongs to an item, even if that resource is removed.
    for (const { dest } of single) this.#created.delete(dest);
    const items = this.parents.flatMap((resource) => {
      const isCovered = covers([resource.forEach?.root ?? '']);
      const matches = isCovered ? new ItemSet(resource, this.#deps.mirror) : undefined;
      const parent: Parent = { resource, matches, overLimit: new Set(), orphans: new Map() };
      this.#parents.set(resource.name, parent);
      if (matches?.error !== undefined) return [];
      if (matches !== undefined && matches.items.size > 0) this.#emptied.delete(resource);
      if (matches !== undefined) this.#lastItems.set(resource.name, matches.items);
      return this.#admit(parent, [...(this.#lastItems.get(resource.name) ?? [])]);
    });
    const claimed = await this.#claim([...single, ...items]);
    // The new `dest` may lead to the same file, through a link.
    for (const dest of [...this.#former.keys()])
      if (this.#claims.hasPath(await this.#real(dest).catch(() => dest))) this.#former.delete(dest);
    const { resources } = this.#decide([...claimed, ...this.#created.keys(), ...this.#former.keys()]);
    if (this.#isOneShot) await this.#dropMissingKeptFiles();
    return { resources, ...this.#problems() };
  }

  /** Applies the items that have come and gone. Returns undefined if `expand` has to be called instead. */
  async update(): Promise<ExpansionUpdate | undefined> {
    const parents = [...this.#parents.values()];
    // Items that were left out for the limit haven't changed themselves, so only `expand` gives them their files.
    const isBackWithinLimit = (parent: Parent): boolean => parent.overLimit.size > 0 && !this.#isFull(parent);
    if (!this.#isValid || parents.some(isBackWithinLimit)) return undefined;
    const released: string[] = [];
    const items = parents.flatMap((parent) => {
      const { resource, matches, overLimit } = parent;
      if (matches === undefined) return [];
      const changed = matches.takeChanged();
      for (const key of changed) {
        overLimit.delete(key);
        const item = instantiate(resource, key);
        if (item !== undefined) released.push(item.dest, ...this.#claims.delete(item));
      }
      const present = changed.filter((key) => matches.items.has(key));
      return this.#admit(parent, present);
    });
    const claimed = await this.#claim(items);
    return { ...this.#decide([...claimed, ...released]), ...this.#problems() };
  }

  /**
   * What {@link update} would return if the `names` changed as in `keys`, which must otherwise be the present ones.
   * Undefined if no item would come or go. Changes nothing.
   */
  async tryChange(keys: Mirror, names: ReadonlySet<string>): Promise<ExpansionUpdate | undefined> {
    if (!this.#parents.values().some(({ matches }) => matches?.wouldChange(keys, names))) return undefined;
    const copy = new Expansion({ ...this.#deps, mirror: keys, formerFiles: undefined }, this.#reserved);
    copy.#isValid = this.#isValid;
    copy.#claims = this.#claims.clone();
    copy.#files = new Map(this.#files);
    copy.#created = new Map(this.#created);
    copy.#former = new Map(this.#former);
    for (const [name, { resource, matches: original, overLimit, orphans }] of this.#parents) {
      const matches = original && new ItemSet(resource, keys, original);
      copy.#parents.set(name, {
        resource,
        matches,
        overLimit: new Set(overLimit),
        orphans: new Map(orphans),
      });
      if (matches !== undefined) copy.#lastItems.set(name, matches.items);
      if (this.#emptied.has(resource)) copy.#emptied.add(resource);
    }
    copy.onChange(names);
    return await copy.update();
  }

  /** Called when a file that is no longer wanted is gone, or an operator has accepted that it stays. */
  forget(dest: string): void {
    this.#forgetFormer(dest);
    // The item may have come back meanwhile.
    if (this.#claims.decide(dest) !== undefined) return;
    this.#parentOf(dest)?.orphans.delete(dest);
    this.#created.delete(dest);
    this.#files.delete(dest);
  }

  #forgetFormer(dest: string): void {
    if (this.#former.delete(dest)) this.#deps.formerFiles?.forget(dest);
  }

  async #loadItems(): Promise<void> {
    if (this.#areItemsLoaded) return;
    const unfinished = new Map<string, Set<string>>();
    for (const { dest, item, scope, source, isUnfinished } of await this.#deps.knownItems()) {
      if (!this.#created.has(dest)) this.#created.set(dest, { item, scope, source });
      if (isUnfinished) unfinished.set(item.of, (unfinished.get(item.of) ?? new Set<string>()).add(item.key));
    }
    // A swap or reload that a crash has interrupted must be finished even if the store can't be reached. So its item
    // counts as known until the keys arrive.
    for (const [name, keys] of unfinished) this.#lastItems.set(name, keys);
    this.#areItemsLoaded = true;
  }

  /** Returns the resources of those items that may have a file. Over the limit, these are the ones that have it. */
  #admit(parent: Parent, keys: readonly string[]): readonly Resource[] {
    const isFull = this.#isFull(parent);
    return keys.flatMap((key) => {
      const item = instantiate(parent.resource, key);
      if (item === undefined) return [];
      if (!isFull || this.#created.get(item.dest)?.item.key === key) return [item];
      parent.overLimit.add(key);
      return [];
    });
  }

  #isFull({ resource }: Parent): boolean {
    return (this.#lastItems.get(resource.name)?.size ?? 0) > MAX_ITEMS;
  }

  /** Returns the destinations that have to be decided again. */
  async #claim(resources: readonly Resource[]): Promise<readonly string[]> {
    const real = await Promise.all(resources.map(async (one) => [one, await this.#real(one.dest)] as const));
    return real.flatMap(([resource, path]) => this.#claims.add(resource, path));
  }

  /** Decides what these destinations, and those of deleted items, are rendered from. Returns what has changed. */
  #decide(dests: readonly string[]): Pick<ExpansionUpdate, 'resources' | 'removed'> {
    const decided = new Map([...new Set(dests)].map((dest) => [dest, this.#assign(dest)]));
    for (const parent of this.#parents.values())
      for (const [dest, orphan] of parent.orphans)
        decided.set(dest, this.#isKept(parent, dest) ? undefined : orphan);

    const resources: Resource[] = [];
    const removed: string[] = [];
    for (const [dest, resource] of decided) {
      if (resource === this.#files.get(dest)) continue;
      if (resource === undefined) {
        this.#files.delete(dest);
        removed.push(dest);
      } else {
        this.#files.set(dest, resource);
        resources.push(resource);
      }
    }
    return { resources, removed };
  }

  /** Returns the owner of a destination, or the resource of a file that is left there. Records whether it is contested or orphaned. */
  #assign(dest: string): Resource | undefined {
    const { owner, rejected } = this.#claims.decide(dest) ?? { owner: undefined, rejected: [] };
    const errors = rejected.map(({ resource, reason }) =>
      errorAt(resource, `dest ${dest} ${reason}: it is left out`),
    );
    if (errors.length > 0) this.#conflicts.set(dest, errors);
    else this.#conflicts.delete(dest);

    const isClaimed = owner !== undefined || rejected.length > 0;
    if (isClaimed) this.#forgetFormer(dest);
    else this.#followRename(dest);
    const parent = this.#parentOf(dest);
    const unwanted = isClaimed
      ? undefined
      : (this.#former.get(dest) ?? (parent && this.#orphanAt(parent, dest)));
    if (unwanted === undefined || unwanted.stays !== undefined) parent?.orphans.delete(dest);
    else parent?.orphans.set(dest, unwanted);
    if (owner?.item !== undefined) this.#created.set(dest, { item: owner.item, scope: scopeOf(owner) });
    return owner ?? unwanted;
  }

  /**
   * The name of a resource changes with that of its file in conf.d, and with its place in that file. So the file of a
   * deleted item passes to the resource that would make it from the same template and the same keys.
   */
  #followRename(dest: string): void {
    const created = this.#created.get(dest);
    if (created === undefined) return;
    const { item, scope } = created;
    const wouldMake = ({ resource, matches }: Parent): boolean => {
      const file = matches?.isMatch(item.key) === true ? instantiate(resource, item.key) : undefined;
      // Without a scope there is no file to lose, but there may be a reload that is due.
      return file?.dest === dest && (scope === undefined || scopeOf(file) === scope);
    };
    const named = this.#parentOf(dest);
    if (named !== undefined && (named.matches === undefined || wouldMake(named))) return;
    const successor = [...this.#parents.values()].find(wouldMake);
    if (successor === undefined) return;
    named?.orphans.delete(dest);
    this.#created.set(dest, { ...created, item: { ...item, of: successor.resource.name } });
  }

  /** The resource for whose item a file was made. */
  #parentOf(dest: string): Parent | undefined {
    const item = this.#created.get(dest)?.item;
    return item && this.#parents.get(item.of);
  }

  /** The resource that removes a file which no item claims, or reports that it stays; undefined if it is left alone. */
  #orphanAt({ resource, matches, overLimit }: Parent, dest: string): Resource | undefined {
    const key = this.#created.get(dest)?.item.key;
    const areItemsKnown = matches !== undefined && matches.error === undefined;
    if (key === undefined || !areItemsKnown || overLimit.has(key) || !resource.forEach?.prune)
      return undefined;
    // A key that is skipped keeps the file that it may have got under other settings.
    const item = instantiate(resource, key);
    if (item === undefined) return undefined;
    // The file depends on all keys of the `for_each`, because KeyGuard keeps it if they have all vanished.
    const orphan = { ...item, dest, subtrees: [resource.forEach.root], absent: true };
    const differs = this.#otherInput(item, dest);
    if (differs === undefined) return orphan;
    const stays = { detail: `it was written ${OTHER_INPUTS[differs]}`, mayBeWanted: true };
    if (differs === 'local') return { ...orphan, stays };
    this.#foreign.set(dest, stays);
    return undefined;
  }

  /** What may keep this run from seeing the item of the file at `dest`. `item` is what this run would make of its key. */
  #otherInput(item: Resource, dest: string): keyof typeof OTHER_INPUTS | undefined {
    const { policy, mirror } = this.#deps;
    const { scope, source = {} } = this.#created.get(dest) ?? {};
    if (!this.#isOneShot || scope === undefined) return undefined;
    const hasOtherKeys = policy.isStateImplicit
      ? scopeOf(item) !== scope
      : item.prefix !== parseScope({ scope }).prefix;
    return item.dest !== dest || hasOtherKeys ? 'resource' : otherSource(source, mirror.layers);
  }

  /** Whether too few items keep the file of a deleted one. For a file that was left behind, the deletion is settled. */
  #isKept({ resource, matches }: Parent, dest: string): boolean {
    const hasTooFew = (matches?.items.size ?? 0) < resource.minEntries && !this.#emptied.has(resource);
    return hasTooFew && !this.#deps.isLeftBehind(dest);
  }

  /** A file that isn't there has nothing to lose, so too few items are no error for it. Its record and backups stay. */
  async #dropMissingKeptFiles(): Promise<void> {
    for (const parent of this.#parents.values())
      for (const dest of parent.orphans.keys())
        if (this.#isKept(parent, dest) && (await this.#deps.files.version(dest)) === 'missing')
          parent.orphans.delete(dest);
  }

  get #isOneShot(): boolean {
    const { isDaemon, isDryRun, previewsOneShot = false } = this.#deps.policy;
    return isDryRun ? previewsOneShot : !isDaemon;
  }

  #problems(): Pick<Expanded, 'errors' | 'warnings'> {
    const parents = [...this.#parents.values()];
    return {
      errors: [
        ...parents.flatMap((parent) =>
          errorsOf(parent, [...parent.orphans.keys()].filter((dest) => this.#isKept(parent, dest)).length),
        ),
        ...[...this.#conflicts.values()].flat(),
      ],
      warnings: parents.flatMap(({ matches }) => matches?.warnings ?? []),
    };
  }

  /** Resolves the links in a path. If the path doesn't exist yet, resolves its deepest directory that does. */
  async #real(dest: string): Promise<string> {
    for (let at = dest, rest = ''; ; rest = join(at.slice(dirname(at).length), rest), at = dirname(at)) {
      try {
        return join(await this.#deps.files.resolve(at), rest);
      } catch (error) {
        if (dirname(at) === at) throw new Error(`can't resolve ${dest}: ${messageOf(error)}`);
      }
    }
  }
}

/** `kept` is the number of files that are kept because there are too few items. */
function errorsOf(parent: Parent, kept: number): readonly ConfigError[] {
  const { resource, matches, overLimit } = parent;
  if (matches === undefined) return [];
  if (matches.error !== undefined) return [errorAt(resource, `${matches.error}: its files stay as they are`)];
  const errors: ConfigError[] = [];
  if (overLimit.size > 0) {
    // The message has no count, so it is logged once however many more items arrive.
    const error = errorAt(
      resource,
      `for_each = ${JSON.stringify(resource.forEach?.glob)} matches more than ${MAX_ITEMS} items, so new items get no file: delete some, or split them among several resources`,
    );
    const isFew = overLimit.size <= MAX_ATTRIBUTED;
    errors.push(isFew ? { ...error, subtrees: [...overLimit].map((key) => resource.prefix + key) } : error);
  }
  if (kept > 0) {
    const what = `${matches.items.size} of at least ${resource.minEntries} items (min_entries): ${kept} files without an item are kept (min_entries = 0 removes the last one too)`;
    errors.push(errorAt(resource, what));
  }
  return errors;
}

/** An error of a single item; the resource's other files aren't affected. */
function errorAt({ position, subtrees }: Resource, what: string): ConfigError {
  return { message: `${position.file}:${position.line}: ${what}`, position, subtrees };
}
