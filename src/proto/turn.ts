// The client's side of the call `Turn`, for confetctl and the web page.

import type { RenderTurnResponse } from './generated/render.ts';

/** A turn ends this long after its last request. */
export const TURN_TTL_MS = 5_000;
export const TURN_SECRET_BYTES = 16;
const RENEW_MS = 1_000;
/** A write may begin this long after a renewal, which leaves it the rest of the TTL to arrive. */
const FRESH_MS = 2_000;

/** Sends a request with the turn's secret, and for `take` with the keys. Resolves with undefined if there are no turns. */
export type TurnCall = (action: 'take' | 'renew' | 'end') => Promise<RenderTurnResponse | undefined>;

interface TurnClock {
  monotonicMs(): number;
  schedule(delayMs: number, run: () => void): { cancel(): void };
}

/** Keeps other checked changes of the same services waiting, from before a change is examined until it is stored. */
export class Turn {
  readonly #call: TurnCall;
  readonly #clock: TurnClock;
  #isStored = false;
  #renewedAtMs = 0;
  #renewal: { cancel(): void } | undefined;

  constructor(call: TurnCall, clock: TurnClock) {
    this.#call = call;
    this.#clock = clock;
  }

  /** Waits until the change may proceed. Rejects if others are still ahead at the deadline. */
  async take(deadlineMs: number): Promise<void> {
    this.#renewal?.cancel();
    for (;;) {
      this.#renewedAtMs = this.#clock.monotonicMs();
      const { isHeld = false, isWaiting = false } = (await this.#call('take')) ?? {};
      this.#isStored = isHeld || isWaiting;
      if (isHeld) this.#scheduleRenewal();
      if (!isWaiting) return;
      if (this.#clock.monotonicMs() >= deadlineMs)
        throw new Error('other changes of the same service were still being checked at the timeout');
    }
  }

  /** Whether the write may begin. If not, the turn may have expired, and the change has to be examined again. */
  async lasts(): Promise<boolean> {
    const isFresh = () => !this.#isStored || this.#clock.monotonicMs() - this.#renewedAtMs < FRESH_MS;
    if (!isFresh()) await this.#renew();
    return isFresh();
  }

  /** Never rejects: a turn that can't be ended expires. */
  async end(): Promise<void> {
    const isStored = this.#isStored;
    this.letExpire();
    if (isStored) await this.#call('end').catch(() => undefined);
  }

  /** For a write that may still arrive. */
  letExpire(): void {
    this.#isStored = false;
    this.#renewal?.cancel();
  }

  #scheduleRenewal(): void {
    this.#renewal = this.#clock.schedule(RENEW_MS, () => {
      this.#scheduleRenewal();
      void this.#renew();
    });
  }

  async #renew(): Promise<void> {
    const askedAtMs = this.#clock.monotonicMs();
    const response = await this.#call('renew').catch(() => undefined);
    if (response?.isHeld) this.#renewedAtMs = Math.max(this.#renewedAtMs, askedAtMs);
  }
}
