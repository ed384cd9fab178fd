import { assert } from '../../lib/index.ts';

/**
 * The unacknowledged append messages to one follower: a ring buffer limited by number and bytes. Each message is
 * identified by the index of its last entry, and an acknowledged index frees all messages up to it.
 */
export class Inflights {
  readonly #maxCount: number;
  readonly #maxBytes: number;
  readonly #indexes: number[] = [];
  readonly #sizes: number[] = [];
  #start = 0;
  #count = 0;
  #bytes = 0;

  constructor(maxCount: number, maxBytes: number) {
    assert(maxCount >= 1, `at least one append message must be allowed in flight, not ${maxCount}`);
    this.#maxCount = maxCount;
    this.#maxBytes = maxBytes;
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** One message may exceed the byte limit, so that a large entry can be sent; the next one then waits. */
  get full(): boolean {
    return this.#count === this.#maxCount || (this.#count > 0 && this.#bytes >= this.#maxBytes);
  }

  /** A message whose last entry is `index` was sent. */
  add(index: number, bytes: number): void {
    assert(!this.full, 'an append message was sent beyond the limit of messages in flight');
    // Grows on demand: most followers never have many messages in flight.
    const slot = (this.#start + this.#count) % this.#maxCount;
    this.#indexes[slot] = index;
    this.#sizes[slot] = bytes;
    this.#count++;
    this.#bytes += bytes;
  }

  /** The follower has acknowledged everything up to `index`. */
  freeUpTo(index: number): void {
    while (this.#count > 0 && (this.#indexes[this.#start] as number) <= index) this.#freeFirst();
  }

  #freeFirst(): void {
    this.#bytes -= this.#sizes[this.#start] as number;
    this.#start = (this.#start + 1) % this.#maxCount;
    this.#count--;
  }

  reset(): void {
    this.#start = 0;
    this.#count = 0;
    this.#bytes = 0;
  }
}
