/** Number of files that are rendered in one turn of the event loop. */
export const SLICE = 64;

/** What one reconcile evaluates. */
export interface Candidates<File> {
  readonly files: ReadonlySet<File>;
  /** The `files` that are only scanned. One that differs is handed to {@link WorkQueue.onDiffers}. */
  readonly scanned: ReadonlySet<File>;
}

/**
 * The files of a reload group that wait for a reconcile. A reconcile takes all dirty files. Files that are expected to
 * be up to date are scanned instead, one slice at a time, so that they delay no change. Those that turn out to differ
 * become dirty when the scan ends, so that they share one reload.
 */
export class WorkQueue<File> {
  /** The files that start a reconcile. */
  readonly #dirty = new Set<File>();
  /** The files that only join the next reconcile. They wait, as for a rate limit, so the group's timer starts it. */
  readonly #deferred = new Set<File>();
  /** The files that the scan has yet to evaluate, and those that it has found to differ, which wait for its end. */
  readonly #unscanned = new Set<File>();
  readonly #differing = new Set<File>();

  get hasDirty(): boolean {
    return this.#dirty.size > 0;
  }

  get isScanning(): boolean {
    return this.#unscanned.size + this.#differing.size > 0;
  }

  add(file: File): void {
    this.delete(file);
    this.#dirty.add(file);
  }

  scan(file: File): void {
    // A new scan releases the files that the last one has found to differ. If each resync began before the previous one
    // had ended, they would otherwise never be repaired.
    for (const differing of this.#differing) this.add(differing);
    if (!this.#dirty.has(file)) this.#unscanned.add(file);
  }

  defer(file: File): void {
    if (!this.#differing.has(file)) this.#deferred.add(file);
  }

  delete(file: File): void {
    for (const files of [this.#dirty, this.#deferred, this.#unscanned, this.#differing]) files.delete(file);
  }

  /** A file that differs is evaluated twice, so a scan that finds many is given up. */
  onDiffers(file: File): void {
    if (this.#dirty.has(file)) return;
    this.#unscanned.delete(file);
    this.#differing.add(file);
    if (this.#differing.size > SLICE) this.endScan();
  }

  /** Makes all files of the scan dirty. */
  endScan(): void {
    for (const file of [...this.#differing, ...this.#unscanned]) this.add(file);
  }

  /** The files of the next reconcile. */
  peek(): Candidates<File> {
    const own = [...this.#deferred, ...this.#dirty];
    // The deferred files are evaluated with each slice, and must not outnumber it.
    const limit = Math.max(SLICE, this.#deferred.size);
    if (this.#unscanned.size <= limit)
      return { files: new Set([...own, ...this.#differing, ...this.#unscanned]), scanned: new Set() };
    const undeferred = this.#unscanned.values().filter((file) => !this.#deferred.has(file));
    const scanned = new Set(undeferred.take(limit));
    return { files: new Set([...own, ...scanned]), scanned };
  }
}
