import { bulkLoad } from 'sorted-btree/extended/bulkLoad.js';
import { assert, isReservedKey, MAX_NAME_LENGTH, TEMPLATES_DIRECTORY } from '../lib/index.ts';
import { compareBytes, hasSurrogates } from '../lib/text/index.ts';
import type { ChangeBatch, LayerKeys, Pair, Snapshot, Subtree } from './source.ts';
import { cleanKey, inSubtrees, keyOfChange } from './subtree.ts';

/**
 * Names directly under a directory, each list sorted. A name is in both lists if `directory/name` and
 * `directory/name/…` both exist.
 */
export interface Children {
  readonly leaves: readonly string[];
  readonly directories: readonly string[];
}

/**
 * An in-memory copy of a source's key-value pairs at one revision, ordered by key (UTF-16 code units). Names are clean
 * in the sense of Go's path.Clean: a key such as `/a//b` or `/a/` appears as `/a/b` or `/a`, unless a key with exactly
 * that name exists. Of several such keys the first in order is visible. {@link isHiddenKey} says which
 * keys are left out.
 */
export class Mirror {
  #pairs = buildTree([]);
  /** Stored templates. Only `get` and `templates` find them, so they are in no list and no count. */
  #templates = buildTree([]);
  /**
   * For each name that an unclean key such as `/a//b` or `/a/` maps to, the pairs of all keys with that name. The lists
   * never change, because clones share them.
   */
  #aliases = bulkLoad<string, readonly Pair[]>([], [], NODE_SIZE, compare);
  #directories = new DirectoryCache();
  /** For the pairs that were put with the value that they already had, the revision that first stored it. */
  #valueRevisions = new WeakMap<Pair, number>();
  #revision = 0;
  #version = 0;
  #epoch = 0;
  #layers: readonly LayerKeys[] | undefined;
  /** What the last snapshot has said about the source. */
  #facts: Omit<Snapshot, 'pairs' | 'layers'> | undefined;
  /** The store's newest revision at some time since the last snapshot; undefined if the source hasn't reported it. */
  newest: number | undefined;
  /** The source has reported that its keys can't be trusted, as the embedded store does during a CORRUPT alarm. */
  isCorrupt = false;

  constructor(snapshot?: Snapshot) {
    if (snapshot !== undefined) this.load(snapshot);
  }

  /** Identifies the store that the revisions belong to; empty before the first snapshot. */
  get origin(): string {
    return this.#facts?.origin ?? '';
  }

  get filter(): string | undefined {
    return this.#facts?.filter;
  }

  get revision(): number {
    return this.#revision;
  }

  /** See `SourcePosition.restoredAt`. */
  get restoredAt(): number | undefined {
    return this.#facts?.restoredAt;
  }

  /** The revision of the last snapshot. Later changes were applied one by one; earlier deletions aren't known. */
  get since(): number {
    return this.#facts?.revision ?? 0;
  }

  /** Counts the snapshots and the batches. Unlike the revision, it grows with every layer and every store. */
  get version(): number {
    return this.#version;
  }

  /** The {@link version} of the last snapshot. Within one epoch, the source has delivered every change. */
  get epoch(): number {
    return this.#epoch;
  }

  /** The keys of each backend, lowest first. With only one, that is this mirror. */
  get layers(): readonly LayerKeys[] {
    return this.#layers ?? [this];
  }

  get denials(): Snapshot['denials'] {
    return this.#facts?.denials;
  }

  get unfiltered(): Snapshot['unfiltered'] {
    return this.#facts?.unfiltered;
  }

  get isIntact(): boolean | undefined {
    return this.#facts?.isIntact;
  }

  get hasBlankFile(): boolean | undefined {
    return this.#facts?.hasBlankFile;
  }

  get emptyDirectories(): Snapshot['emptyDirectories'] {
    return this.#facts?.emptyDirectories;
  }

  get ignored(): string | undefined {
    return this.#facts?.ignored;
  }

  /** Replaces the contents with a snapshot, which may have another origin or an earlier revision. */
  load(snapshot: Snapshot): void {
    const { pairs, layers, ...facts } = snapshot;
    this.#build(pairs);
    this.#directories = new DirectoryCache();
    this.#revision = snapshot.revision;
    this.#layers = layers;
    this.#facts = facts;
    this.#epoch = ++this.#version;
    this.newest = undefined;
  }

  /** Applies a batch and advances to its revision. Returns the names whose pair changed, for tracking dependencies. */
  apply(batch: ChangeBatch): ReadonlySet<string> {
    assert(
      batch.revision >= this.#revision,
      `changes of revision ${batch.revision} came after revision ${this.#revision}`,
    );
    const changed = new Set<string>();
    for (const change of batch.changes) {
      const name = this.#set(keyOfChange(change), change.type === 'put' ? change.pair : undefined);
      if (name === undefined) continue;
      changed.add(name);
      this.#directories.invalidate(name);
    }
    this.#revision = batch.revision;
    this.#version++;
    this.#layers = batch.layers ?? this.#layers;
    return changed;
  }

  get(name: string): Pair | undefined {
    return (name.startsWith(TEMPLATES_DIRECTORY) ? this.#templates : this.#pairs).get(name);
  }

  /** Returns the stored templates at or below a path. */
  templates(path: string): readonly Pair[] {
    const below = this.#templates.getRange(`${path}/`, path + AFTER_SLASH).map(([, pair]) => pair);
    const own = this.#templates.get(path);
    return own === undefined ? below : [own, ...below];
  }

  /** Whether a stored template was written after a revision. */
  hasTemplateAfter(revision: number): boolean {
    return this.templates(TEMPLATES_DIRECTORY.slice(0, -1)).some(({ modRevision }) => modRevision > revision);
  }

  /** The revision since which a key has had its value, as far as this mirror has seen. */
  valueRevision(name: string): number | undefined {
    const pair = this.get(name);
    return pair && (this.#valueRevisions.get(pair) ?? pair.modRevision);
  }

  /** Whether any name begins with `prefix`. */
  hasPrefix(prefix: string): boolean {
    return this.first(prefix) !== undefined;
  }

  /** Returns the first pair whose name begins with `prefix`. */
  first(prefix: string): Pair | undefined {
    const pair = this.#seek(prefix);
    return pair?.key.startsWith(prefix) ? pair : undefined;
  }

  /** Whether there is a key with this name, or one below it. */
  hasSubtree(name: string): boolean {
    return this.#pairs.has(name) || this.hasPrefix(`${name}/`);
  }

  /** Visits the pairs whose names begin with `prefix`, in order, until `visit` returns false. */
  scan(prefix: string, visit: (pair: Pair) => boolean | undefined): void {
    for (
      let pair = this.#seek(prefix);
      pair?.key.startsWith(prefix);
      pair = this.#pairs.nextHigherPair(pair.key)?.[1]
    ) {
      if (visit(pair) === false) return;
    }
  }

  storedPairs(subtrees: readonly Subtree[]): readonly Pair[] {
    return [...this.withPrefix(''), ...this.#templates.values()]
      .filter(({ key }) => inSubtrees(subtrees, key))
      .flatMap((pair) => this.#aliases.get(pair.key) ?? pair);
  }

  /**
   * Returns the pairs whose names begin with `prefix`, in order; these include every match of a glob with that literal
   * prefix.
   */
  withPrefix(prefix: string): Pair[] {
    const pairs: Pair[] = [];
    const collect = (_name: string, pair: Pair): void => {
      pairs.push(pair);
    };
    const end = successor(prefix);
    if (end === undefined) this.#pairs.forEachPair(collect);
    else this.#pairs.forRange(prefix, end, false, collect);
    return pairs;
  }

  /** Returns the pairs directly in a directory, in the order of their names' bytes. `directory` ends with a slash. */
  pairsIn(directory: string): readonly Pair[] {
    return this.#directories.get(directory, () =>
      inByteOrder(this.withPrefix(directory).filter(({ key }) => !key.includes('/', directory.length))),
    );
  }

  /**
   * Returns the names directly under a directory (`/a/b`; the root is '' or `/`). The cost depends on the number of
   * names, not of pairs below them.
   */
  children(directory: string): Children {
    const from = directory.length + (directory.endsWith('/') ? 0 : 1);
    const { pairs, directories } = this.contents(directory);
    return { leaves: pairs.map(({ key }) => key.slice(from)), directories };
  }

  /** Like {@link children}, but with the pairs of the leaves. */
  contents(directory: string): { readonly pairs: readonly Pair[]; readonly directories: readonly string[] } {
    const base = directory.endsWith('/') ? directory : `${directory}/`;
    const end = base.slice(0, -1) + AFTER_SLASH;
    const pairs: Pair[] = [];
    const directories: string[] = [];
    // Stops at a subdirectory. `forRange` then returns the first name after that, although its type says otherwise.
    const visit = (key: string, pair: Pair): { break: string } | undefined => {
      const slash = key.indexOf('/', base.length);
      if (slash >= 0) {
        directories.push(key.slice(base.length, slash));
        return { break: key.slice(0, slash) + AFTER_SLASH };
      }
      if (key.length > base.length) pairs.push(pair);
      return undefined;
    };
    let next: string | number = base;
    while (typeof next === 'string') next = this.#pairs.forRange(next, end, false, visit);
    // Sorted again, because `a-b/x` sorts before `a/x` although `a` sorts before `a-b`.
    return { pairs, directories: directories.sort() };
  }

  /** Returns a copy that stays at this revision. Both share the tree until one of them changes. */
  clone(): Mirror {
    const copy = new Mirror();
    copy.#pairs = this.#pairs.clone();
    copy.#templates = this.#templates.clone();
    copy.#aliases = this.#aliases.clone();
    copy.#directories = this.#directories.clone();
    copy.#valueRevisions = this.#valueRevisions;
    copy.#revision = this.#revision;
    copy.#layers = this.#layers;
    copy.#facts = this.#facts;
    copy.#version = this.#version;
    copy.#epoch = this.#epoch;
    copy.newest = this.newest;
    copy.isCorrupt = this.isCorrupt;
    return copy;
  }

  /** Returns the first pair whose name is `name` or later. */
  #seek(name: string): Pair | undefined {
    return this.#pairs.getPairOrNextHigher(name)?.[1];
  }

  #build(pairs: readonly Pair[]): void {
    const names: string[] = [];
    const clean: Pair[] = [];
    const unclean: Pair[] = [];
    let sorted = true;
    let last = '';
    for (const pair of pairs) {
      if (cleanKey(pair.key) !== pair.key || pair.key.startsWith(TEMPLATES_DIRECTORY)) {
        unclean.push(pair);
        continue;
      }
      if (isHiddenKey(pair.key)) continue;
      sorted &&= last < pair.key;
      last = pair.key;
      names.push(pair.key);
      clean.push(pair);
    }
    this.#pairs = sorted ? bulkLoad(names, clean, NODE_SIZE, compare) : buildTree(clean);
    this.#aliases = bulkLoad<string, readonly Pair[]>([], [], NODE_SIZE, compare);
    this.#templates = buildTree([]);
    for (const pair of unclean) this.#set(pair.key, pair);
  }

  /**
   * Puts a key, or deletes it if there is no pair. Returns its name, unless the pair under that name is certainly
   * unchanged.
   */
  #set(key: string, pair: Pair | undefined): string | undefined {
    const name = cleanKey(key);
    if (isHiddenKey(name)) return undefined;
    if (name.startsWith(TEMPLATES_DIRECTORY)) {
      // Another spelling, such as `_templates/a/b`, isn't covered by the permissions for templates. A key that is named
      // like a set is no template.
      if (name !== key || !name.includes('/', TEMPLATES_DIRECTORY.length)) return undefined;
      if (pair === undefined) return this.#templates.delete(name) ? name : undefined;
      this.#templates.set(name, pair);
      return name;
    }
    if (name !== key || this.#aliases.has(name)) return this.#setAlias(name, key, pair);
    if (pair === undefined) return this.#pairs.delete(name) ? name : undefined;
    if (this.get(name)?.value === pair.value) this.#valueRevisions.set(pair, this.valueRevision(name) ?? 0);
    this.#pairs.set(name, pair);
    return name;
  }

  /** Like `#set`, for a name that several keys may map to. */
  #setAlias(name: string, key: string, pair: Pair | undefined): string | undefined {
    const current = this.#pairs.get(name);
    const before = this.#aliases.get(name) ?? (current === undefined ? [] : [current]);
    const pairs = before.filter((other) => other.key !== key);
    if (pair !== undefined) pairs.push(pair);
    else if (pairs.length === before.length) return undefined;
    if (pairs.some((alias) => alias.key !== name)) this.#aliases.set(name, pairs);
    else this.#aliases.delete(name);

    const exact = pairs.find((alias) => alias.key === name);
    if (exact !== undefined && key !== name) return undefined;
    const visible = exact ?? pairs.sort((a, b) => compare(a.key, b.key))[0];
    if (visible === undefined) this.#pairs.delete(name);
    else this.#pairs.set(name, { ...visible, key: name });
    return name;
  }
}

interface Listings {
  /** Counts the changes of keys. */
  newest: number;
  /** Each is valid from the version `since` to the newest one. */
  readonly byDirectory: Map<string, { readonly since: number; readonly pairs: readonly Pair[] }>;
}

/**
 * Remembers the pairs directly in each directory, so that a template that lists hundreds of directories searches only
 * those that have changed. Clones share what they remember. Empty directories are left out, so it has at most one
 * reference to each pair.
 */
class DirectoryCache {
  #shared: Listings = { newest: 0, byDirectory: new Map() };
  /** The version of the keys that this clone is for. */
  #version = 0;

  /** `directory` ends with a slash. Calls `list` unless its result is known. */
  get(directory: string, list: () => readonly Pair[]): readonly Pair[] {
    const { newest, byDirectory } = this.#shared;
    const known = byDirectory.get(directory);
    if (known !== undefined && known.since <= this.#version) return known.pairs;
    const pairs = list();
    if (this.#version === newest && pairs.length > 0) byDirectory.set(directory, { since: newest, pairs });
    return pairs;
  }

  /** Must be called for each key that is put or deleted. */
  invalidate(name: string): void {
    // Another clone has changed its keys, so the two have no common history from here on.
    if (this.#version !== this.#shared.newest) this.#shared = { newest: 0, byDirectory: new Map() };
    this.#version = ++this.#shared.newest;
    this.#shared.byDirectory.delete(name.slice(0, name.lastIndexOf('/') + 1));
  }

  clone(): DirectoryCache {
    const copy = new DirectoryCache();
    copy.#shared = this.#shared;
    copy.#version = this.#version;
    return copy;
  }
}

/** sorted-btree's map type, derived because its CommonJS default export can't be imported as a type. */
type Tree = ReturnType<typeof bulkLoad<string, Pair>>;

/** Entries per node; measured faster for loading and scanning than 32 and 256. */
const NODE_SIZE = 64;
/** The character after the slash: `/a0` is the first name after everything under `/a/`. */
const AFTER_SLASH = '0';

/**
 * Hides confetd's own keys, very long ones, and keys with `..`: a template that joins such a name to a path would leave
 * its directory.
 */
export function isHiddenKey(name: string): boolean {
  return (
    name.length > MAX_NAME_LENGTH || isReservedKey(name) || name.includes('/../') || name.endsWith('/..')
  );
}

/** Sorts pairs that are in the mirror's order by the bytes of their names. The two differ only for surrogates. */
export function inByteOrder(pairs: Pair[]): Pair[] {
  return pairs.some(({ key }) => hasSurrogates(key))
    ? pairs.sort((a, b) => compareBytes(a.key, b.key))
    : pairs;
}

function compare(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

function buildTree(pairs: readonly Pair[]): Tree {
  const tree = bulkLoad<string, Pair>([], [], NODE_SIZE, compare);
  for (const pair of pairs) tree.set(pair.key, pair);
  return tree;
}

/** Returns the first string after all strings that begin with `prefix`, or undefined if there is none. */
function successor(prefix: string): string | undefined {
  for (let index = prefix.length - 1; index >= 0; index--) {
    const unit = prefix.charCodeAt(index);
    if (unit < 0xffff) return prefix.slice(0, index) + String.fromCharCode(unit + 1);
  }
  return undefined;
}
