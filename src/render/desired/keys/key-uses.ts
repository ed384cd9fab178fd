// A render depends on every key below a directory that it lists or copies, but it uses only some of them. The others may
// be misspelled.

import type { Mirror } from '../../../backends/index.ts';
import type { Dependencies, Listings } from '../../../templates/index.ts';
import type { Resource } from '../../confdir/index.ts';

/** Tells which keys a finished render counts as reading. `keys` are those of the render, or newer ones. */
export class KeyUses {
  readonly #lookups: Dependencies;
  readonly #resource: Pick<Resource, 'prefix' | 'item'>;
  readonly #keys: Pick<Mirror, 'get' | 'withPrefix'>;
  /** By directory, the keys to which it owes its existence. */
  readonly #founders = new Map<string, ReadonlySet<string>>();

  constructor(
    lookups: Dependencies,
    resource: Pick<Resource, 'prefix' | 'item'>,
    keys: Pick<Mirror, 'get' | 'withPrefix'>,
  ) {
    this.#lookups = lookups;
    this.#resource = resource;
    this.#keys = keys;
  }

  /** Whether the key's value or existence is printed or tested, or the key alone makes a listed name exist. */
  reads(name: string): boolean {
    const { listings } = this.#lookups;
    if (!this.#lookups.isAffectedBy(name)) return false;
    if (listings === undefined || this.#keys.get(name) === undefined) return this.#lookups.reads(name);
    const isUsed = this.#isUsed(name, listings);
    if (isUsed === true) return true;
    const { prefix, item } = this.#resource;
    const isListedName = (path: string): boolean =>
      this.#lookups.foundDirectories.has(path) ||
      (isUsed === false && listings.names.isTested(path.slice(path.lastIndexOf('/') + 1))) ||
      (item !== undefined && path === prefix + item.key) ||
      this.#isListed(parentOf(path), listings);
    if (isUsed === undefined && this.#lookups.reads(name)) return true;
    return ancestorsOf(name).some((path) => isListedName(path) && this.#foundersOf(path, listings).has(name));
  }

  /** Undefined for a key that isn't looked up, and is below no directory that was listed or copied. */
  #isUsed(name: string, listings: Listings): boolean | undefined {
    if (this.#lookups.keys.has(name) || listings.returnsKey(name)) return true;
    const { copies } = listings;
    let isUsed: false | undefined;
    for (const directory of ancestorsOf(name)) {
      const path = this.#trimmed(directory);
      if (path === undefined) break;
      const names = name.slice(directory.length + 1).split('/');
      const isListed = this.#isListed(directory, listings);
      const isCopied = copies?.roots.has(path) === true;
      if (copies?.whole.has(path)) return true;
      if (isCopied && [...copies.unexploded].some(({ directories }) => directories.includes(path)))
        return true;
      if (names.length === 1 && copies?.listed.has(path)) return true;
      if (isListed && names.length > 1 && isSpelled(names.slice(1), listings)) return true;
      if (isCopied && isSpelled(names, listings)) return true;
      if (isListed || isCopied) isUsed = false;
    }
    if (isUsed === false && listings.names.mayUseAnyName) return this.#lookups.reads(name);
    return isUsed;
  }

  #isListed(directory: string, listings: Listings): boolean {
    const path = this.#trimmed(directory);
    return path !== undefined && (listings.has(directory) || listings.copies?.listed.has(path) === true);
  }

  /** None if a key in the directory is used. Otherwise the oldest keys, which have created it together. */
  #foundersOf(directory: string, listings: Listings): ReadonlySet<string> {
    return this.#founders.getOrInsertComputed(directory, () => {
      const pairs = this.#keys.withPrefix(`${directory}/`);
      const oldest = pairs.reduce((least, pair) => Math.min(least, pair.modRevision), Infinity);
      const hasUse = pairs.some(({ key }) => this.#isUsed(key, listings) === true);
      return new Set(hasUse ? [] : pairs.filter((one) => one.modRevision === oldest).map(({ key }) => key));
    });
  }

  /** Undefined for a directory outside the prefix. */
  #trimmed(directory: string): string | undefined {
    const { prefix } = this.#resource;
    return directory.length < prefix.length ? undefined : directory.slice(prefix.length);
  }
}

/** Whether the template names a path within an item, in whichever branch. */
function isSpelled(path: readonly string[], { names, copies }: Listings): boolean {
  for (const name of path) {
    if (names.has(name)) {
      if (names.mayUseWhole(name)) return true;
    } else if (!copies?.selected.has(name)) return false;
  }
  return true;
}

export function parentOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('/')));
}

/** The nearest first; the last is the root, ''. */
function ancestorsOf(name: string): readonly string[] {
  const ancestors: string[] = [];
  for (let path = name; path !== ''; ancestors.push(path)) path = parentOf(path);
  return ancestors;
}
