import type { Clock } from '../../lib/io/index.ts';

/**
 * The clock by which leases expire. It runs only while the leader is able to process renewals, so a stall doesn't count
 * against any lease. All other time does, so leases still expire if stalls are frequent.
 *
 * It stops by itself when progress is no longer recorded, instead of waiting for a timer to detect the stall: after the
 * process was suspended, a renewal may be handled before any timer fires.
 */
export class LeaseClock implements Pick<Clock, 'monotonicMs'> {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #maxGapMs: number;
  /** The time of the last progress, or the end of the idle time after it, by the underlying clock. */
  #progressMs: number;
  /** Total duration of the stalls before the last progress. */
  #stalledMs = 0;

  /** `maxGapMs` is how long the clock keeps running after each call of {@link recordProgress}. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, maxGapMs: number) {
    this.#clock = clock;
    this.#maxGapMs = maxGapMs;
    this.#progressMs = clock.monotonicMs();
  }

  monotonicMs(): number {
    return Math.min(this.#clock.monotonicMs(), this.#progressMs + this.#maxGapMs) - this.#stalledMs;
  }

  /** Keeps the clock running until `untilMs`, by the underlying clock, or until the next {@link recordProgress}. */
  idleUntil(untilMs: number): void {
    this.#progressMs = untilMs;
  }

  /**
   * Must be called regularly while renewals can be processed. Returns the stall since the last call, in milliseconds.
   */
  recordProgress(): number {
    const nowMs = this.#clock.monotonicMs();
    const stallMs = Math.max(0, nowMs - this.#progressMs - this.#maxGapMs);
    this.#stalledMs += stallMs;
    this.#progressMs = nowMs;
    return stallMs;
  }
}
