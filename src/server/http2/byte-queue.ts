/** Removed buffers after which the array is shortened, so that removing one takes amortized constant time. */
const MIN_REMOVED = 16;
const NO_BYTES = Buffer.alloc(0);

/** A first-in, first-out queue of bytes. It refers to the buffers that it is given, and copies nothing. */
export class ByteQueue {
  #buffers: Buffer[] = [];
  /** The position of the first byte: the index of its buffer, and its offset there. */
  #index = 0;
  #offset = 0;
  #length = 0;

  /** The number of bytes. */
  get length(): number {
    return this.#length;
  }

  push(bytes: Buffer): void {
    if (bytes.length === 0) return;
    this.#buffers.push(bytes);
    this.#length += bytes.length;
  }

  /** Removes and returns up to `maxBytes`; fewer if the first buffer ends before that. */
  shift(maxBytes: number): Buffer {
    const first = this.#buffers[this.#index] ?? NO_BYTES;
    const from = this.#offset;
    const to = Math.min(first.length, from + maxBytes);
    this.#length -= to - from;
    if (to < first.length) this.#offset = to;
    else this.#removeFirst();
    return to - from === first.length ? first : first.subarray(from, to);
  }

  clear(): void {
    this.#buffers = [];
    this.#index = 0;
    this.#offset = 0;
    this.#length = 0;
  }

  #removeFirst(): void {
    this.#buffers[this.#index++] = NO_BYTES;
    this.#offset = 0;
    if (this.#index < MIN_REMOVED || 2 * this.#index < this.#buffers.length) return;
    this.#buffers = this.#buffers.slice(this.#index);
    this.#index = 0;
  }
}
