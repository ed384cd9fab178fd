import { compareBytes, goQuote, truncated } from '../lib/text/index.ts';
import type { KeyView, SkippedKey } from './types.ts';

/** Maximum number of keys that one warning names. */
const MAX_LISTED_KEYS = 5;
const MAX_KEY_CHARACTERS = 200;

/** The keys that functions such as `validGets` have left out of one render, because a name or value is invalid. */
export class SkippedKeys {
  readonly #keys: KeyView;
  /** By `SkippedKey.key`. A template may read a key several times, but it counts once. */
  readonly all = new Map<string, SkippedKey>();
  /** Whether each validated list with keys has a valid one. A template may read a list with several types. */
  readonly #lists = new Map<string, boolean>();

  constructor(keys: KeyView) {
    this.#keys = keys;
  }

  /**
   * `path` is a key as the template sees it, or a directory with a trailing slash. `problem` must not quote a value.
   */
  add(path: string, problem: string): void {
    const reason = `${problem}; the entry is left out`;
    const key = this.#keys.prefix + path;
    if (!this.all.has(key)) this.all.set(key, { key, reason, revision: this.#keys.modRevision(path) });
  }

  /** Records that `valid` of the `size` entries of a pattern or a directory are valid. */
  addList(path: string, size: number, valid: number): void {
    if (size > 0 && !this.#lists.get(path)) this.#lists.set(path, valid > 0);
  }

  /** The patterns and directories that have entries, but no valid one, with the prefix that they have in the backend. */
  get invalidLists(): readonly string[] {
    return [...this.#lists].flatMap(([path, hasValid]) => (hasValid ? [] : this.#keys.prefix + path));
  }
}

/**
 * Returns the most recently written of the keys, so that a user who has just put an invalid key finds it, with one line
 * for each, and one with the number of remaining keys.
 */
export function describeSkipped(skipped: readonly SkippedKey[]): {
  readonly keys: readonly string[];
  readonly lines: readonly string[];
} {
  const listed = skipped
    .toSorted((a, b) => b.revision - a.revision)
    .slice(0, MAX_LISTED_KEYS)
    .sort((a, b) => compareBytes(a.key, b.key));
  const lines = listed.map(({ key, reason }) => `skipped ${quotedKey({ prefix: '' }, key)}: ${reason}`);
  const omitted = skipped.length - listed.length;
  return {
    keys: listed.map(({ key }) => key),
    lines: omitted === 0 ? lines : [...lines, `skipped ${omitted} more`],
  };
}

/** Quotes a key for a message, with the prefix that it has in the backend. */
export function quotedKey({ prefix }: Pick<KeyView, 'prefix'>, key: string): string {
  return goQuote(truncated(prefix + key, MAX_KEY_CHARACTERS));
}
