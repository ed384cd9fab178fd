import type { Clock, Timer } from '../io/clock.ts';

/** A burst of changes has ended once there has been none for this long. */
export const QUIET_PERIOD_MS = 200;
/** Keeps continuous writes from delaying the callback forever. */
const MAX_DELAY_MS = 5_000;

/** Turns a burst of changes in the file system, such as a deployment, into one call at its end. */
export class Debouncer {
  readonly #clock: Clock;
  readonly #callback: () => void;
  #timer: Timer | undefined;
  #burstStartMs = 0;

  constructor(clock: Clock, callback: () => void) {
    this.#clock = clock;
    this.#callback = callback;
  }

  notify(): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#timer === undefined) this.#burstStartMs = nowMs;
    this.#timer?.cancel();
    const delayMs = Math.max(0, Math.min(QUIET_PERIOD_MS, this.#burstStartMs + MAX_DELAY_MS - nowMs));
    this.#timer = this.#clock.schedule(delayMs, () => {
      this.#timer = undefined;
      this.#callback();
    });
  }

  /** Drops the pending call, if there is one. */
  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
