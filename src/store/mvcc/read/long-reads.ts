import { addCount, ConfetdError } from '../../../lib/index.ts';

/** Tracks reads that span several event loop iterations, and the revisions that they still need. */
export class LongReads {
  /** Number of active reads by the oldest revision that they need. */
  readonly #pins = new Map<number, number>();
  /** Incremented when the state is replaced: a read can't continue in another state. */
  #epoch = 0;

  /** Aborts all active reads, because the state was closed or replaced. */
  abortAll(): void {
    this.#epoch++;
  }

  /** The oldest revision that a read needs, or `otherRevision` if that is older; undefined if there is neither. */
  oldest(otherRevision: number | undefined): number | undefined {
    let oldest = otherRevision;
    for (const revision of this.#pins.keys()) {
      if (oldest === undefined || revision < oldest) oldest = revision;
    }
    return oldest;
  }

  /**
   * Runs the time slices of a read with a `pause` before each. Compaction deletes nothing that is visible at revision
   * `pinned` meanwhile. Rejects with `unavailable` if the state is closed or replaced.
   */
  async run(
    pinned: number,
    pause: () => Promise<void>,
    work: { readonly done: () => boolean; readonly slice: () => void },
  ): Promise<void> {
    const epoch = this.#epoch;
    addCount(this.#pins, pinned, 1);
    try {
      while (!work.done()) {
        await pause();
        if (this.#epoch !== epoch) {
          throw new ConfetdError('unavailable', 'the state was closed or replaced during the read; retry');
        }
        work.slice();
      }
    } finally {
      addCount(this.#pins, pinned, -1);
    }
  }
}
