import type { Clock } from './io/clock.ts';

/**
 * Long-running work as a generator, for cooperative scheduling. A slice is the work between two `yield`s; between
 * slices, the event loop may run other tasks. The result depends neither on that, nor on where the slices end.
 */
export type Sliced<T> = Generator<void, T, void>;

/** Does all the work without yielding to the event loop. */
export function runToCompletion<T>(work: Sliced<T>): T {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/** Does the first slice immediately. If there is more, returns a promise, and yields to the event loop between slices. */
export function runInSlices<T>(work: Sliced<T>, clock: Pick<Clock, 'yield'>): T | Promise<T> {
  const first = work.next();
  return first.done === true ? first.value : runRemaining(work, clock);
}

async function runRemaining<T>(work: Sliced<T>, clock: Pick<Clock, 'yield'>): Promise<T> {
  for (;;) {
    await clock.yield();
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/** Number of bytes that take as long to process as one row (a database record). */
const ROW_BYTES = 4 * 1024;

/**
 * Decides when a slice is full, by the amount of work and never by a clock, so that the same work is always divided in
 * the same way.
 */
export class SliceBudget {
  /** Number of rows in one slice. */
  readonly rows: number;
  #remaining: number;

  constructor(rows: number) {
    this.rows = rows;
    this.#remaining = rows;
  }

  /** Adds completed work. Returns true when it is time to yield. */
  consume(rows: number, bytes = 0): boolean {
    this.#remaining -= rows + bytes / ROW_BYTES;
    if (this.#remaining > 0) return false;
    this.#remaining = this.rows;
    return true;
  }
}
