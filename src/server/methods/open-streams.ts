import { runInSlices, SliceBudget, type Sliced } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';

/** Judging one watcher takes about a microsecond. */
const JUDGED_PER_TURN = 1_000;

export interface OpenStream {
  end(): void;
  /** Ends whatever isn't permitted any more. */
  reauthorize(pace: SliceBudget): Sliced<void>;
}

/** Tracks streams that would otherwise never end, so that a shutdown or a change of permissions can end them. */
export class OpenStreams {
  readonly #clock: Pick<Clock, 'yield'>;
  readonly #streams = new Set<OpenStream>();
  #closed = false;
  /** Permissions have changed since the last round of judging began. */
  #hasChanged = false;
  #isJudging = false;

  constructor(clock: Pick<Clock, 'yield'>) {
    this.#clock = clock;
  }

  /** Ends the stream at shutdown, or immediately if it has begun; the returned function removes it. */
  add(stream: OpenStream): () => void {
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
    const ending = [...this.#streams];
    this.#streams.clear();
    for (const stream of ending) stream.end();
  }

  /** To be called when permissions have changed. Judges the first thousand watchers in this turn. */
  async reauthorize(): Promise<void> {
    this.#hasChanged = true;
    if (this.#isJudging) return;
    this.#isJudging = true;
    while (this.#hasChanged) {
      this.#hasChanged = false;
      await runInSlices(this.#judgeAll(), () => this.#clock.yield());
    }
    this.#isJudging = false;
  }

  *#judgeAll(): Sliced<void> {
    const pace = new SliceBudget(JUDGED_PER_TURN);
    for (const stream of this.#streams) {
      yield* stream.reauthorize(pace);
      if (pace.consume(1)) yield;
    }
  }
}
