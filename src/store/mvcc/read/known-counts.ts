import type { ByteString } from '../../../lib/index.ts';
import { MAX_ENCODED_KEY_BYTES } from '../keys.ts';

const MAX_COUNTS = 256;

/** At `revision`, there are `count` keys from `key` up to `end`. */
interface KnownCount {
  readonly revision: number;
  readonly key: ByteString;
  readonly end: ByteString;
  readonly count: number;
}

/**
 * The counts that recent reads have found. Each page of a range reports the number of all remaining keys, so without
 * them, reading in pages would take quadratic time. A committed revision never changes, and neither does its count.
 */
export class KnownCounts {
  /** Oldest first. */
  readonly #counts: KnownCount[] = [];

  /** The numbers of keys up to `end`, by the key at which they begin. */
  upTo(end: ByteString, revision: number): ReadonlyMap<ByteString, number> {
    const counts = this.#counts.filter((known) => known.revision === revision && known.end === end);
    return new Map(counts.map(({ key, count }) => [key, count]));
  }

  add(known: KnownCount): void {
    // Unlike a key, the end of a range can be as long as a request.
    if (known.end.length > MAX_ENCODED_KEY_BYTES) return;
    if (this.#counts.push(known) > MAX_COUNTS) this.#counts.shift();
  }
}
