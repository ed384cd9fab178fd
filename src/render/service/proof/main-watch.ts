import { type Clock, sleep } from '../../../lib/io/index.js';
import type { ProcessInfo } from '../host.js';

/** While a service restarts, it has no main process for a moment. */
const MAX_GAP_MS = 300;
const REST_MS = 50;

/** Finds the main process of a service again. It may be a new one. */
export type FindAgain = (last: ProcessInfo) => Promise<ProcessInfo | undefined>;

/** Watches whether a service is alive, also when its main process is replaced by another one. */
export class MainWatch {
  /** The main process when it was last seen. */
  main: ProcessInfo;
  /** Clock.monotonicMs() at that time. */
  seenMs: number;
  hasEnded = false;
  readonly #find: FindAgain;
  readonly #clock: Clock;

  constructor(main: ProcessInfo, find: FindAgain, clock: Clock) {
    this.main = main;
    this.seenMs = clock.monotonicMs();
    this.#find = find;
    this.#clock = clock;
  }

  /** Whether the service has a main process at this moment. */
  async look(): Promise<boolean> {
    const found = await this.#find(this.main);
    const now = this.#clock.monotonicMs();
    if (found === undefined) {
      this.hasEnded = now - this.seenMs >= MAX_GAP_MS;
      return false;
    }
    this.main = found;
    this.seenMs = now;
    return true;
  }

  /** Watches for a while, or until the service has ended. */
  async during(ms: number, signal: AbortSignal): Promise<void> {
    const end = this.#clock.monotonicMs() + ms;
    let running = await this.look();
    while ((!running || this.#clock.monotonicMs() < end) && !this.hasEnded && !signal.aborted) {
      await sleep(this.#clock, REST_MS, signal);
      running = await this.look();
    }
  }
}
