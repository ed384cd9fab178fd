import type { Clock } from '../../lib/io/index.ts';

/** How long responses are written in one iteration of the event loop. */
const BATCH_MS = 2;

/** A response that has pending output. */
export interface Flushable {
  flush(): void;
}

/**
 * Flushes responses in batches, over several iterations of the event loop: a single change may wake many thousands of
 * watchers, and writing a response takes much longer than delivering the event.
 */
export class Batcher {
  readonly #clock: Clock;
  readonly #queue = new Set<Flushable>();
  #isRunning = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Queues a call of `flush`, unless one is already queued. */
  add(item: Flushable): void {
    this.#queue.add(item);
    if (!this.#isRunning) void this.#run();
  }

  /** Called when the queue has become empty. */
  protected onIdle(): void {}

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#queue.size > 0) {
      await this.#clock.yield();
      const endMs = this.#clock.monotonicMs() + BATCH_MS;
      for (const item of this.#queue) {
        this.#queue.delete(item);
        item.flush();
        if (this.#clock.monotonicMs() >= endMs) break;
      }
    }
    this.#isRunning = false;
    this.onIdle();
  }
}
