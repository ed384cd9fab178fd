import { type Clock, sleep } from '../../lib/io/index.js';
import { ChangeSignal } from './change-signal.js';
import { REREAD_GAP_MS } from './source.js';

/** One subscription that reads its store in a loop. */
export interface ReadLoop {
  /** Must be called before each read. The result must be called once the keys have been delivered. */
  begin(): () => void;
  /** Runs the wait between two reads, and aborts it if another read is requested, but not before `REREAD_GAP_MS`. */
  idle(wait: (signal: AbortSignal) => Promise<void>): Promise<void>;
}

/** Implements `Source.refresh` for subscriptions that poll. Callers that arrive before a read begins share it. */
export class Rereads {
  readonly #requests = new ChangeSignal();
  readonly #progress = new ChangeSignal();
  /** For each loop, the number of requests that had arrived when its last successful read began. */
  readonly #served = new Map<ReadLoop, number>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves when each loop has delivered a read that began after this call, or when the signal aborts. */
  async request(signal: AbortSignal): Promise<void> {
    this.#requests.notify();
    const wanted = this.#requests.count;
    while (!signal.aborted && [...this.#served.values()].some((served) => served < wanted))
      await this.#progress.after(this.#progress.count, signal);
  }

  /** Runs the loop of a subscription, which ends when the signal aborts. */
  async run(signal: AbortSignal, body: (loop: ReadLoop) => Promise<void>): Promise<void> {
    let seen = 0;
    const loop: ReadLoop = {
      begin: () => {
        seen = this.#requests.count;
        return () => {
          this.#served.set(loop, seen);
          this.#progress.notify();
        };
      },
      idle: async (wait) => {
        if (signal.aborted) return;
        const done = new AbortController();
        const stop = (): void => done.abort();
        signal.addEventListener('abort', stop);
        try {
          const requested = Promise.all([
            this.#requests.after(seen, done.signal),
            sleep(this.#clock, REREAD_GAP_MS, done.signal),
          ]);
          await Promise.race([wait(done.signal), requested]);
        } finally {
          signal.removeEventListener('abort', stop);
          stop();
        }
      },
    };
    this.#served.set(loop, 0);
    try {
      await body(loop);
    } finally {
      this.#served.delete(loop);
      this.#progress.notify();
    }
  }
}
