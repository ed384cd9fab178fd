/** 2 MiB: with a million keys, about one absent key in a hundred passes. */
const INDEX_BITS = 19;

/**
 * A Bloom filter of the checksums of keys, with three bits in one word for each. It has a fixed size and never forgets
 * a key, so with tens of millions it stops being useful, but it is never wrong.
 */
export class KeyFilter {
  readonly #words = new Int32Array(2 ** INDEX_BITS);

  add(checksum: number): void {
    const index = wordIndex(checksum);
    this.#words[index] = (this.#words[index] as number) | bitsOf(checksum);
  }

  /** False only if the checksum was never added. */
  mayContain(checksum: number): boolean {
    const bits = bitsOf(checksum);
    return ((this.#words[wordIndex(checksum)] as number) & bits) === bits;
  }
}

/** The CRCs of similar keys differ in regular patterns, which a multiplication spreads. */
function wordIndex(checksum: number): number {
  return Math.imul(checksum, 0x9e3779b1) >>> (32 - INDEX_BITS);
}

function bitsOf(checksum: number): number {
  const mixed = Math.imul(checksum ^ (checksum >>> 15), 0x85ebca6b);
  return (1 << (mixed >>> 27)) | (1 << ((mixed >>> 22) & 31)) | (1 << ((mixed >>> 17) & 31));
}
