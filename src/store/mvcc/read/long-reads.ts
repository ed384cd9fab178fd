import { ConfetdError } from '../../../lib/index.js';

/** Tracks reads that take several turns, and the revisions that they still need. */
export class LongReads {
  /** Number of active reads by the oldest revision that they need. */
  readonly #pins = new Map<number, number>();
  /** Incremented when the state is replaced: a read can't continue in another state. */
  #incarnation = 0;

  /** The state was closed or replaced. */
  end(): void {
    this.#incarnation++;
  }

  /** The oldest revision that is still needed, including `others`; undefined if none is. */
  oldest(others: number | undefined): number | undefined {
    let oldest = others;
    for (const revision of this.#pins.keys()) {
      if (oldest === undefined || revision < oldest) oldest = revision;
    }
    return oldest;
  }

  /**
   * Runs slices in separate turns; nothing visible to a read at `pinned` is deleted meanwhile. Rejects with
   * `unavailable` if the state is closed or replaced.
   */
  async run(
    pinned: number,
    rest: () => Promise<void>,
    work: { readonly done: () => boolean; readonly slice: () => void },
  ): Promise<void> {
    const incarnation = this.#incarnation;
    this.#pins.set(pinned, (this.#pins.get(pinned) ?? 0) + 1);
    try {
      while (!work.done()) {
        await rest();
        if (this.#incarnation !== incarnation) {
          throw new ConfetdError('unavailable', 'the state was closed or replaced during the read; retry');
        }
        work.slice();
      }
    } finally {
      const readers = (this.#pins.get(pinned) ?? 1) - 1;
      if (readers === 0) this.#pins.delete(pinned);
      else this.#pins.set(pinned, readers);
    }
  }
}
