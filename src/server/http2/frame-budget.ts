import type { Clock } from '../../lib/io/index.js';
import { CODE, ConnectionError } from './errors.js';

const MAX_IDLE_FRAMES = 10_000;
const IDLE_PERIOD_MS = 10_000;
/** Go's client sends up to three frames for each that it receives: a ping and two window updates. */
const FRAMES_PER_RESPONSE = 4;

/**
 * Limits the frames that cost time and lead to nothing, such as pings, settings, empty data and requests that are reset
 * at once. Clients need some of them, in proportion to what they receive.
 */
export class FrameBudget {
  readonly #clock: Clock;
  #frames = 0;
  #sinceMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#sinceMs = clock.monotonicMs();
  }

  /** Counts a frame that may lead to nothing; throws if there are too many. */
  spend(): void {
    if (++this.#frames <= MAX_IDLE_FRAMES) return;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#sinceMs < IDLE_PERIOD_MS)
      throw new ConnectionError(CODE.enhanceYourCalm, 'too many frames without a request');
    this.#frames = 0;
    this.#sinceMs = nowMs;
  }

  /** A part of a response has been sent. */
  earn(): void {
    this.#frames = Math.max(0, this.#frames - FRAMES_PER_RESPONSE);
  }
}
