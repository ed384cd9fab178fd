import { runInSlices, SliceBudget, type Sliced } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';

/**
 * Number of watchers that are checked before yielding to the event loop (one slice of work). Each takes about a
 * microsecond.
 */
const CHECKS_PER_SLICE = 1_000;

export interface TrackedStream {
  end(): void;
  /** Cancels the requests that are no longer permitted. */
  reauthorize(slice: SliceBudget): Sliced<void>;
}

/** Tracks streams that would otherwise never end, so that a shutdown or a change of permissions can end them. */
export class OpenStreams {
  readonly #clock: Pick<Clock, 'yield'>;
  readonly #streams = new Set<TrackedStream>();
  #closed = false;
  /** Whether permissions have changed since the current round of checks began. */
  #hasChanged = false;
  #isReauthorizing = false;

  constructor(clock: Pick<Clock, 'yield'>) {
    this.#clock = clock;
  }

  /** Ends the stream at shutdown, or immediately if the shutdown has begun. The returned function unregisters it. */
  add(stream: TrackedStream): () => void {
    if (this.#closed) {
      stream.end();
      return () => {};
    }
    this.#streams.add(stream);
    return () => {
      this.#streams.delete(stream);
    };
  }

  endAll(): void {
    this.#closed = true;
    const streams = [...this.#streams];
    this.#streams.clear();
    for (const stream of streams) stream.end();
  }

  /**
   * Must be called when permissions have changed. Checks the first thousand watchers synchronously, and the others in
   * later iterations of the event loop.
   */
  async reauthorize(): Promise<void> {
    this.#hasChanged = true;
    if (this.#isReauthorizing) return;
    this.#isReauthorizing = true;
    while (this.#hasChanged) {
      this.#hasChanged = false;
      await runInSlices(this.#reauthorizeAll(), this.#clock);
    }
    this.#isReauthorizing = false;
  }

  *#reauthorizeAll(): Sliced<void> {
    const slice = new SliceBudget(CHECKS_PER_SLICE);
    for (const stream of this.#streams) {
      yield* stream.reauthorize(slice);
      if (slice.consume(1)) yield;
    }
  }
}
