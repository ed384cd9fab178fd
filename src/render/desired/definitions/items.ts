import { denialOf, inSubtrees, listDenialOf, type Mirror } from '../../../backends/index.ts';
import { compileGlob, messageOf } from '../../../lib/index.ts';
import { goQuote, sortAsBytes, truncated } from '../../../lib/text/index.ts';
import { itemNameError, type Resource } from '../../confdir/index.ts';
import type { ConfigError } from './config-errors.ts';

/** Maximum number of skipped keys of one `for_each` that get a warning of their own. */
const MAX_NAMED = 10;
const MAX_SHOWN_CHARACTERS = 120;

/**
 * The keys and directories that match a `for_each`, as its template sees them. It is read from the mirror once, and
 * then follows the changed keys.
 */
export class ItemSet {
  /** What is wrong with the glob, or why its keys can't be read. If it is set, there are no items. */
  readonly error: string | undefined;
  readonly #parent: Resource;
  readonly #mirror: Mirror;
  readonly #items = new Set<string>();
  /** Matches whose names aren't allowed. They don't count against any limit, so they can't hold back the items. */
  readonly #skipped = new Set<string>();
  readonly #changed = new Set<string>();
  #warnings: readonly SkipWarning[] | undefined;

  /** With `original`, it begins as a copy of that. */
  constructor(parent: Resource, mirror: Mirror, original?: ItemSet) {
    this.#parent = parent;
    this.#mirror = mirror;
    if (original !== undefined) {
      this.#items = new Set(original.#items);
      this.#skipped = new Set(original.#skipped);
      this.error = original.error;
      return;
    }
    try {
      for (const key of sortAsBytes(matchesOf(parent, mirror))) this.#setOf(key).add(key);
    } catch (error) {
      this.error = `for_each = ${JSON.stringify(parent.forEach?.glob)}: ${messageOf(error)}`;
    }
  }

  get items(): ReadonlySet<string> {
    return this.#items;
  }

  get warnings(): readonly SkipWarning[] {
    this.#warnings ??= skipWarnings(this.#parent, sortAsBytes([...this.#skipped]));
    return this.#warnings;
  }

  /** Whether the glob matches a key, whether or not that exists. */
  isMatch(key: string): boolean {
    return this.error === undefined && matchAbove(this.#parent, this.#parent.prefix + key) === key;
  }

  /** Whether other `keys`, in which only these names differ, would have other matches. */
  wouldChange(keys: Mirror, names: Iterable<string>): boolean {
    return this.#changedMatches(keys, names).next().done !== true;
  }

  /** Follows keys that have just changed in the mirror. Returns whether they add or remove a match. */
  onChange(names: Iterable<string>): boolean {
    let isChanged = false;
    for (const [key, exists] of this.#changedMatches(this.#mirror, names)) {
      isChanged = true;
      const set = this.#setOf(key);
      if (exists) set.add(key);
      else set.delete(key);
      if (set === this.#items) this.#changed.add(key);
      else this.#warnings = undefined;
    }
    return isChanged;
  }

  /** Returns the items that were added or removed since the last call, sorted. */
  takeChanged(): readonly string[] {
    const keys = sortAsBytes([...this.#changed]);
    this.#changed.clear();
    return keys;
  }

  *#changedMatches(keys: Mirror, names: Iterable<string>): Generator<readonly [string, boolean]> {
    if (this.error !== undefined) return;
    for (const name of names) {
      const key = matchAbove(this.#parent, name);
      if (key === undefined) continue;
      const exists = keys.hasSubtree(this.#parent.prefix + key);
      if (exists !== (this.#items.has(key) || this.#skipped.has(key))) yield [key, exists];
    }
  }

  #setOf(key: string): Set<string> {
    return itemNameError(this.#parent, key) === undefined ? this.#items : this.#skipped;
  }
}

/** The keys and directories that match a `for_each`. Fails if the glob is malformed, or its keys couldn't be read. */
export function matchesOf(
  {
    prefix,
    forEach,
  }: {
    readonly prefix: string;
    readonly forEach: { readonly glob: string; readonly root: string } | undefined;
  },
  mirror: Mirror,
): string[] {
  if (forEach === undefined) return [];
  const denial =
    denialOf(mirror, [forEach.root]) ??
    listDenialOf(mirror, [forEach.root], [{ kind: 'glob', path: prefix + forEach.glob }]);
  if (denial !== undefined) throw new Error(denial);
  // `*` never matches a slash, so this descends level by level, and the keys below an item cost nothing.
  let matches = [''];
  for (const level of forEach.glob.slice(1).split('/')) {
    const glob = compileGlob(level);
    matches = matches.flatMap((directory) => {
      const { leaves, directories } = mirror.children(prefix + directory);
      const names = [...new Set([...leaves, ...directories])].filter((name) => glob.matches(name));
      return names.map((name) => `${directory}/${name}`);
    });
  }
  return matches;
}

/** The match that a name of the mirror is, or lies below; undefined if there is none. */
function matchAbove({ prefix, forEach }: Resource, name: string): string | undefined {
  if (forEach === undefined || name === '/' || !name.startsWith(`${forEach.root}/`)) return undefined;
  const levels = forEach.glob.slice(1).split('/');
  const parts = name.slice(prefix.length + 1).split('/', levels.length);
  const matches =
    parts.length === levels.length &&
    levels.every((level, at) => compileGlob(level).matches(parts[at] ?? ''));
  return matches ? `/${parts.join('/')}` : undefined;
}

/** Whether a file whose reads are unknown may contain a key. That of an item isn't assumed to have those of other items. */
export function mayContain(resource: Resource, name: string): boolean {
  if (!inSubtrees(resource.subtrees, name)) return false;
  const owner = resource.item && matchAbove({ ...resource, forEach: resource.pattern }, name);
  return owner === undefined || owner === resource.item?.key;
}

/** A warning about keys that get no file. `dest` still has its placeholder. */
export interface SkipWarning extends ConfigError {
  readonly resource: string;
  readonly dest: string;
  /** The key or directory that it names, with the resource's prefix; undefined if it only counts some. */
  readonly key: string | undefined;
}

/** The warning about the match that a name of the mirror belongs to; undefined unless the `for_each` skips that. */
export function skippedItem(resource: Resource, name: string): SkipWarning | undefined {
  const key = matchAbove(resource, name);
  return key === undefined || itemNameError(resource, key) === undefined
    ? undefined
    : skipWarning(resource, key);
}

/** Returns a warning for each of the first few skipped keys, and one that counts the others. */
function skipWarnings(resource: Resource, skipped: readonly string[]): readonly SkipWarning[] {
  const named = skipped.slice(0, MAX_NAMED).map((key) => skipWarning(resource, key));
  const more = skipped.length - named.length;
  if (more === 0) return named;
  return [
    ...named,
    warningOf(resource, `${more} more keys whose names aren't allowed: rename or delete them`),
  ];
}

function skipWarning(resource: Resource, key: string): SkipWarning {
  const name = resource.prefix + key;
  const shown = goQuote(truncated(name, MAX_SHOWN_CHARACTERS));
  return warningOf(
    resource,
    `the key ${shown}: ${itemNameError(resource, key)}; no file is written for it`,
    name,
  );
}

function warningOf({ name, dest, position, forEach }: Resource, what: string, key?: string): SkipWarning {
  return {
    resource: name,
    dest,
    key,
    message: `${position.file}:${position.line}: for_each skips ${what}`,
    position,
    subtrees: [key ?? forEach?.root ?? ''],
  };
}
