import type { Memory } from '../../lib/io/index.js';

const MIB = 1024 * 1024;
const MIN_BUDGET = 256 * MIB;
/** Output is built from small pieces, each of which takes several times its length. */
const BYTES_PER_OUTPUT_BYTE = 6;
/** What a function may allocate at once for each character of an argument, as `split` and `json` do. */
const BYTES_PER_CHARACTER = 32;

/**
 * The memory that one render may add to its thread. V8's limit for the thread can't serve for this: it ends the renders
 * of all files, and if one large allocation exceeds it, it aborts the whole process. So a render stops well before it.
 */
export class MemoryBudget {
  readonly #memory: Memory;
  readonly #maxBytes: number;
  /** The use before the render, at most. It includes garbage until that has been collected. */
  #baseline: number;
  /** The use from which garbage is collected, to find out whether the budget is exceeded. */
  #threshold: number;

  constructor(memory: Memory, maxOutputBytes: number) {
    this.#memory = memory;
    this.#maxBytes = Math.max(MIN_BUDGET, BYTES_PER_OUTPUT_BYTE * maxOutputBytes);
    this.#baseline = memory.usedBytes();
    this.#threshold = this.#baseline + this.#budget();
  }

  /**
   * Returns the error message if the render has to stop, otherwise undefined. `characters` is the length of the text
   * that a function is about to process.
   */
  check(characters: number): string | undefined {
    const memory = this.#memory;
    const ceiling = memory.limitBytes - characters * BYTES_PER_CHARACTER;
    if (memory.usedBytes() <= Math.min(this.#threshold, ceiling)) return undefined;
    memory.collectGarbage();
    const used = memory.usedBytes();
    this.#baseline = Math.min(this.#baseline, used);
    const budget = this.#budget();
    if (used - this.#baseline > budget)
      return `the render exceeds its memory limit of ${Math.round(budget / MIB)} MiB: the template keeps too much data`;
    if (used > ceiling)
      return `the render would exceed the renderer's memory limit of ${Math.round(memory.limitBytes / MIB)} MiB: the template processes too much data at once`;
    // With a margin, or a render that is just within its budget would do nothing but collect garbage.
    this.#threshold = Math.max(this.#baseline + budget, used + budget / 4);
    return undefined;
  }

  /** Frees what a failed render has left, which would otherwise raise the baseline of each retry. */
  release(): void {
    if (this.#memory.usedBytes() - this.#baseline > this.#budget() / 2) this.#memory.collectGarbage();
  }

  /** A third of what is free leaves room for a list that grows by copying itself. */
  #budget(): number {
    return Math.min(this.#maxBytes, Math.max(0, this.#memory.limitBytes - this.#baseline) / 3);
  }
}
