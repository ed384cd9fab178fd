import { bulkLoad } from 'sorted-btree/extended/bulkLoad.js';

const NODE_SIZE = 32;

/** The first revision that each file has yet to apply, and the oldest of all of them. */
export class PendingRevisions<File> {
  readonly #byFile = new Map<File, number>();
  /** The number of files for each revision, in order. */
  readonly #counts = bulkLoad<number, number>([], [], NODE_SIZE, (a, b) => a - b);

  /** Infinity if no revision is pending. */
  get oldest(): number {
    return this.#counts.minKey() ?? Number.POSITIVE_INFINITY;
  }

  /** `revision` is Infinity if none is pending for the file. */
  set(file: File, revision: number): void {
    this.delete(file);
    if (revision === Number.POSITIVE_INFINITY) return;
    this.#byFile.set(file, revision);
    this.#counts.set(revision, (this.#counts.get(revision) ?? 0) + 1);
  }

  delete(file: File): void {
    const revision = this.#byFile.get(file);
    if (revision === undefined) return;
    this.#byFile.delete(file);
    const others = (this.#counts.get(revision) ?? 0) - 1;
    if (others > 0) this.#counts.set(revision, others);
    else this.#counts.delete(revision);
  }
}
