import type { Clock, Timer } from '../../../lib/io/index.js';

/**
 * Whether a member knows its leader: `unknown` during an election or just after the start, `partitioned` when that
 * lasts longer. `corrupt`, while the CORRUPT alarm is raised, takes precedence.
 */
type LeaderState = 'known' | 'unknown' | 'partitioned' | 'corrupt';

export const LEADER_POLL_INTERVAL_MS = 250;
/** Time without a leader after which a member counts as partitioned; an election among connected members takes less. */
export const PARTITIONED_AFTER_MS = 3_000;

interface LeaderMonitorOptions {
  readonly clock: Clock;
  readonly leaderKnown: () => boolean;
  readonly isCorrupt: () => boolean;
  /** Called when the state changes. */
  readonly onChange: () => void;
}

/** Checks periodically whether a member knows a leader, because without one it receives no changes. */
export class LeaderMonitor {
  readonly #options: LeaderMonitorOptions;
  #state: LeaderState = 'unknown';
  #unknownSince: { readonly monotonicMs: number; readonly wallMs: number } | undefined;
  #timer: Timer | undefined;

  constructor(options: LeaderMonitorOptions) {
    this.#options = options;
  }

  get state(): LeaderState {
    return this.#state;
  }

  /** The Clock.wallMs() of the first poll that found no leader; undefined while a leader is known. */
  get sinceMs(): number | undefined {
    return this.#unknownSince?.wallMs;
  }

  /** Checks immediately, and then periodically. */
  start(): void {
    if (this.#timer === undefined) this.#poll();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #poll(): void {
    const { clock, leaderKnown, isCorrupt, onChange } = this.#options;
    this.#timer = clock.schedule(LEADER_POLL_INTERVAL_MS, () => this.#poll());
    const before = this.#state;
    if (leaderKnown()) {
      this.#unknownSince = undefined;
      this.#state = 'known';
    } else {
      const now = clock.monotonicMs();
      this.#unknownSince ??= { monotonicMs: now, wallMs: clock.wallMs() };
      this.#state = now - this.#unknownSince.monotonicMs >= PARTITIONED_AFTER_MS ? 'partitioned' : 'unknown';
    }
    if (isCorrupt()) this.#state = 'corrupt';
    if (this.#state !== before) onChange();
  }
}
