import type { Clock, Timer } from '../../../lib/io/index.js';

/**
 * Whether a member knows its leader: `unknown` during an election or just after the start, `cut off` when that lasts
 * longer.
 */
export type LeaderState = 'known' | 'unknown' | 'cut off';

/** Interval between two checks. */
export const LEADER_SAMPLE_MS = 250;
/** Time without a leader after which a member counts as cut off; an election among connected members takes less. */
export const CUT_OFF_AFTER_MS = 3_000;

export interface LeaderWatchOptions {
  readonly clock: Clock;
  readonly leaderKnown: () => boolean;
  /** Called when the state changes. */
  readonly onChange: () => void;
}

/** Checks periodically whether a member knows a leader, because without one it receives no changes. */
export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  #state: LeaderState = 'unknown';
  #unknownSince: { readonly monotonicMs: number; readonly wallMs: number } | undefined;
  #timer: Timer | undefined;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
  }

  get state(): LeaderState {
    return this.#state;
  }

  /** Clock.wallMs() when the leader was first missed; undefined while one is known. */
  get sinceMs(): number | undefined {
    return this.#unknownSince?.wallMs;
  }

  /** Checks immediately, and then periodically. */
  start(): void {
    if (this.#timer === undefined) this.#look();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #look(): void {
    const { clock, leaderKnown, onChange } = this.#options;
    this.#timer = clock.schedule(LEADER_SAMPLE_MS, () => this.#look());
    const before = this.#state;
    if (leaderKnown()) {
      this.#unknownSince = undefined;
      this.#state = 'known';
    } else {
      const now = clock.monotonicMs();
      this.#unknownSince ??= { monotonicMs: now, wallMs: clock.wallMs() };
      this.#state = now - this.#unknownSince.monotonicMs >= CUT_OFF_AFTER_MS ? 'cut off' : 'unknown';
    }
    if (this.#state !== before) onChange();
  }
}
