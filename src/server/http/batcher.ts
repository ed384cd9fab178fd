import type { Clock } from '../../lib/io/index.js';

/** How long responses are written in one turn of the event loop; milliseconds. */
const TURN_MS = 2;

/** Writes what has been delivered. */
export interface Flushable {
  flush(): void;
}

/**
 * Serves waiting clients over several turns of the event loop: a single change may wake many thousands, and writing a
 * response takes much longer than delivering the event.
 */
export class Batcher {
  readonly #clock: Clock;
  readonly #receivers = new Set<Flushable>();
  #isRunning = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `flush` soon. */
  add(receiver: Flushable): void {
    this.#receivers.add(receiver);
    if (!this.#isRunning) void this.#run();
  }

  /** Called when nobody waits any more. */
  protected idle(): void {}

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#receivers.size > 0) {
      await this.#clock.yield();
      const endMs = this.#clock.monotonicMs() + TURN_MS;
      for (const receiver of this.#receivers) {
        this.#receivers.delete(receiver);
        receiver.flush();
        if (this.#clock.monotonicMs() >= endMs) break;
      }
    }
    this.#isRunning = false;
    this.idle();
  }
}
