import { compareBytes, goQuote, truncated } from '../../lib/text/index.js';
import type { KeyView } from './types.js';

/** Maximum number of keys that the warnings of one render name. */
const MAX_LISTED_KEYS = 5;
const MAX_KEY_CHARACTERS = 200;

interface SkippedKey {
  readonly key: string;
  readonly reason: string;
  readonly revision: number;
}

/** The keys that functions such as `validGets` have left out of one render, because a name or value is invalid. */
export class SkippedKeys {
  readonly #keys: KeyView;
  /** A template may read a key several times, but it counts once. */
  readonly #seen = new Set<string>();
  /**
   * The most recently written skipped keys, newest first, so that a user who has just put an invalid key finds it in
   * the warnings.
   */
  readonly #listed: SkippedKey[] = [];

  constructor(keys: KeyView) {
    this.#keys = keys;
  }

  /** `key` is a key as the template sees it, or a directory with a trailing slash. `reason` must not quote a value. */
  add(key: string, reason: string): void {
    if (this.#seen.has(key)) return;
    this.#seen.add(key);
    this.#listed.push({ key, reason, revision: this.#keys.modRevision(key) });
    this.#listed.sort((a, b) => b.revision - a.revision).splice(MAX_LISTED_KEYS);
  }

  /** Returns one line for each listed key, and one with the number of remaining keys. */
  warnings(): readonly string[] {
    const lines = this.#listed
      .toSorted((a, b) => compareBytes(a.key, b.key))
      .map(({ key, reason }) => `skipped ${quotedKey(this.#keys, key)}: ${reason}`);
    const omitted = this.#seen.size - lines.length;
    return omitted === 0 ? lines : [...lines, `skipped ${omitted} more`];
  }
}

/** Quotes a key for a message, with the prefix that it has in the backend. */
export function quotedKey({ prefix }: KeyView, key: string): string {
  return goQuote(truncated(prefix + key, MAX_KEY_CHARACTERS));
}
