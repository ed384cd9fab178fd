import { compareBytes, goQuote, truncated } from '../../lib/text/index.js';
import type { KeyView } from './types.js';

/** Maximum number of keys that the warnings of one render name. */
const MAX_NAMED = 5;
const MAX_KEY_CHARACTERS = 200;

interface Skipped {
  readonly key: string;
  readonly reason: string;
  readonly revision: number;
}

/** The keys that one render has skipped. */
export class SkippedKeys {
  readonly #keys: KeyView;
  /** A template may read a key several times, but it counts once. */
  readonly #seen = new Set<string>();
  /** The most recently written ones, newest first, so that whoever has just put a bad key finds it in the warnings. */
  readonly #named: Skipped[] = [];

  constructor(keys: KeyView) {
    this.#keys = keys;
  }

  /** `key` is a key as the template sees it, or a directory with a trailing slash. `reason` must not quote a value. */
  add(key: string, reason: string): void {
    if (this.#seen.has(key)) return;
    this.#seen.add(key);
    this.#named.push({ key, reason, revision: this.#keys.modRevision(key) });
    this.#named.sort((a, b) => b.revision - a.revision).splice(MAX_NAMED);
  }

  /** One line for each named key, with its name in the source, and one for the number of the others. */
  warnings(): readonly string[] {
    const lines = this.#named
      .toSorted((a, b) => compareBytes(a.key, b.key))
      .map(({ key, reason }) => `skipped ${quotedKey(this.#keys, key)}: ${reason}`);
    const more = this.#seen.size - lines.length;
    return more === 0 ? lines : [...lines, `skipped ${more} more`];
  }
}

/** The name of a template's key in the source, for a message. */
export function quotedKey({ prefix }: KeyView, key: string): string {
  return goQuote(truncated(prefix + key, MAX_KEY_CHARACTERS));
}
