import type { Clock } from '../../lib/io/index.js';

/**
 * The clock by which leases expire. It runs only while the leader shows that it could take renewals, so the time of a
 * stall counts against no lease. All other time does, so leases also expire if stalls are frequent.
 *
 * It stops by itself, without being told of a stall: after a suspension, a renewal may be handled before any timer.
 */
export class LeaseClock implements Pick<Clock, 'monotonicMs'> {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #maxGapMs: number;
  /** The last progress, by the real clock. */
  #progressMs: number;
  /** The sum of all stalls before that. */
  #stalledMs = 0;

  /** `maxGapMs`: how long it keeps running after each call of {@link recordProgress}. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, maxGapMs: number) {
    this.#clock = clock;
    this.#maxGapMs = maxGapMs;
    this.#progressMs = clock.monotonicMs();
  }

  monotonicMs(): number {
    return Math.min(this.#clock.monotonicMs(), this.#progressMs + this.#maxGapMs) - this.#stalledMs;
  }

  /** Called regularly while renewals can be taken. Returns for how many milliseconds this clock had stopped. */
  recordProgress(): number {
    const nowMs = this.#clock.monotonicMs();
    const stallMs = Math.max(0, nowMs - this.#progressMs - this.#maxGapMs);
    this.#stalledMs += stallMs;
    this.#progressMs = nowMs;
    return stallMs;
  }
}
