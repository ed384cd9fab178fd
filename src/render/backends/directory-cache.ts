import type { Pair } from './source.js';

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
export class DirectoryCache {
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
