/** Number of files that are rendered in one turn of the event loop. */
export const SLICE = 64;

/** `change`: something that the file is made from may have changed. `routine`: it is expected to be up to date. */
export const PRIORITIES = ['change', 'routine'] as const;
export type Priority = (typeof PRIORITIES)[number];

/**
 * Dirty files that are too many for one turn of the event loop. They are evaluated in slices, which other changes can
 * overtake. Files that turn out to differ are withheld until the last slice, so that they share one reload.
 */
export class Backlog<File> {
  readonly #maxWithheld: number;
  readonly #waiting = new Set<File>();
  readonly #withheld = new Set<File>();
  /** The files that are admitted to the next reconcile. */
  readonly #slice = new Set<File>();
  /** The next slice is the last one, however large. */
  #isFlushing = false;

  /** A withheld file is evaluated twice. Once there are more than `maxWithheld`, all other files form one slice. */
  constructor(maxWithheld: number) {
    this.#maxWithheld = maxWithheld;
  }

  /** Whether no file waits to be admitted. */
  get isEmpty(): boolean {
    return this.#waiting.size + this.#withheld.size === 0;
  }

  get slice(): ReadonlySet<File> {
    return this.#slice;
  }

  has(file: File): boolean {
    return this.#waiting.has(file) || this.#withheld.has(file) || this.#slice.has(file);
  }

  add(file: File): void {
    // Otherwise, files that keep arriving would delay the withheld ones for ever.
    if (this.#withheld.size > 0) this.#isFlushing = true;
    if (!this.has(file)) this.#waiting.add(file);
  }

  delete(file: File): void {
    for (const files of [this.#waiting, this.#withheld, this.#slice]) files.delete(file);
  }

  /** Fills the slice up to `limit` files, or with all if it is the last one. Returns the number of new files in it. */
  admit(limit: number): number {
    const before = this.#slice.size;
    if (this.#isFlushing || before + this.#waiting.size <= limit) {
      for (const file of [...this.#withheld, ...this.#waiting]) this.#slice.add(file);
      this.#withheld.clear();
      this.#waiting.clear();
    }
    for (const file of this.#waiting) {
      if (this.#slice.size >= limit) break;
      this.#waiting.delete(file);
      this.#slice.add(file);
    }
    return this.#slice.size - before;
  }

  /** Removes the slice. Unless the backlog is empty afterwards, those of its files that differ must be withheld. */
  take(): readonly File[] {
    if (this.#isFlushing) this.admit(Number.POSITIVE_INFINITY);
    this.#isFlushing = false;
    const files = [...this.#slice];
    this.#slice.clear();
    return files;
  }

  withhold(file: File): void {
    this.delete(file);
    this.#withheld.add(file);
    if (this.#withheld.size > this.#maxWithheld) this.#isFlushing = true;
  }
}
