/**
 * Work that is divided into slices: at each `yield` the event loop may get a turn. The result doesn't depend on whether
 * it does, nor on where the slices end.
 */
export type Sliced<T> = Generator<void, T, void>;

/** Does all the work in this turn. */
export function atOnce<T>(work: Sliced<T>): T {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/**
 * Does the first slice immediately. If there is more, returns a promise for the result and calls `yieldTurn` between
 * slices to yield to the event loop.
 */
export function inSlices<T>(work: Sliced<T>, yieldTurn: () => Promise<void>): T | Promise<T> {
  const first = work.next();
  return first.done === true ? first.value : rest(work, yieldTurn);
}

async function rest<T>(work: Sliced<T>, yieldTurn: () => Promise<void>): Promise<T> {
  for (;;) {
    await yieldTurn();
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/** Number of bytes that take as long to process as one row. */
const ROW_BYTES = 4 * 1024;

/**
 * Decides when a slice is full, by the amount of work and never by a clock, so that the same work is always divided in
 * the same way.
 */
export class Pace {
  /** Number of rows in one slice. */
  readonly rows: number;
  #left: number;

  constructor(rows: number) {
    this.rows = rows;
    this.#left = rows;
  }

  /** Adds completed work. Returns true when it is time to yield. */
  spent(rows: number, bytes = 0): boolean {
    this.#left -= rows + bytes / ROW_BYTES;
    if (this.#left > 0) return false;
    this.#left = this.rows;
    return true;
  }
}
