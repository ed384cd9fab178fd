import { type Clock, sleep } from '../../../lib/io/index.js';

/** Unused time that can be saved up: short enough to limit bursts, long enough to make up for late timers. */
const BURST_MS = 50;

/** A token bucket: callers wait until the rate allows their bytes. */
export class RateLimiter {
  readonly #clock: Clock;
  readonly #bytesPerMs: number;
  /** The time at which everything taken so far is within the rate. */
  #paidMs: number;

  /** `bytesPerSecond` 0 means no limit. */
  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerMs = bytesPerSecond === 0 ? Number.POSITIVE_INFINITY : bytesPerSecond / 1000;
    this.#paidMs = clock.monotonicMs();
  }

  /** The size of one part, small enough for a smooth flow even at a low rate. */
  partBytes(most: number): number {
    return Math.max(1024, Math.min(most, Math.floor(this.#bytesPerMs * 100)));
  }

  async acquire(bytes: number): Promise<void> {
    const now = this.#clock.monotonicMs();
    this.#paidMs = Math.max(this.#paidMs, now - BURST_MS) + bytes / this.#bytesPerMs;
    const waitMs = this.#paidMs - now;
    if (waitMs > 0) await sleep(this.#clock, waitMs);
  }
}
