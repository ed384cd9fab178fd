import type { Memory } from '../lib/io/index.ts';

const MIB = 1024 * 1024;
const MIN_BUDGET = 256 * MIB;
/** Output is built from small pieces, each of which takes several times its length. */
const BYTES_PER_OUTPUT_BYTE = 6;
/** Bytes that a function such as `split` or `json` may allocate at once for each character of an argument. */
const BYTES_PER_CHARACTER = 32;

/**
 * The memory that one render may add to its thread. V8's heap limit is no substitute: reaching it terminates the thread
 * that renders all files, and a single allocation beyond it aborts the whole process. So a render stops well before
 * that limit.
 */
export class MemoryBudget {
  readonly #memory: Memory;
  readonly #maxBytes: number;
  /** An upper bound for the bytes in use before the render. It includes garbage until that has been collected. */
  #baseline: number;
  /** The bytes in use above which garbage is collected, to find out whether the budget is really exceeded. */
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
    // Without a margin, a render that is just within its budget would collect garbage at every check.
    this.#threshold = Math.max(this.#baseline + budget, used + budget / 4);
    return undefined;
  }

  /** Collects the garbage of a failed render, which would otherwise raise the baseline of each retry. */
  release(): void {
    if (this.#memory.usedBytes() - this.#baseline > this.#budget() / 2) this.#memory.collectGarbage();
  }

  /**
   * Returns the budget in bytes. Using at most a third of the free memory leaves space for a list that grows by
   * copying.
   */
  #budget(): number {
    return Math.min(this.#maxBytes, Math.max(0, this.#memory.limitBytes - this.#baseline) / 3);
  }
}
