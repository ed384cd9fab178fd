import type { Clock, Timer } from '../../lib/io/index.ts';
import type { EmbeddedFeed } from './feed.ts';

/**
 * Whether a member knows its leader: `unknown` during an election or just after the start, `partitioned` when that
 * lasts longer. `stalled`, while it can't apply changes, takes precedence, and `corrupt`, while the CORRUPT alarm is
 * raised, over that.
 */
type LeaderState = 'known' | 'unknown' | 'partitioned' | 'stalled' | 'corrupt';

/** Time without a leader after which a member counts as partitioned; an election among connected members takes less. */
export const PARTITIONED_AFTER_MS = 3_000;

interface LeaderMonitorOptions {
  readonly clock: Clock;
  readonly feed: Pick<EmbeddedFeed, 'isCorrupt' | 'leaderKnown' | 'onHealthChange' | 'stallCause'>;
  /** Called when the state may have changed. */
  readonly onChange: () => void;
}

/** Tracks whether a member knows a leader, because without one it receives no changes. */
export class LeaderMonitor {
  readonly #options: LeaderMonitorOptions;
  #state: LeaderState = 'unknown';
  #unknownSince: { readonly monotonicMs: number; readonly wallMs: number } | undefined;
  #timer: Timer | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(options: LeaderMonitorOptions) {
    this.#options = options;
  }

  get state(): LeaderState {
    return this.#state;
  }

  /** The Clock.wallMs() at which the leader was found missing; undefined while a leader is known. */
  get sinceMs(): number | undefined {
    return this.#unknownSince?.wallMs;
  }

  start(): void {
    if (this.#unsubscribe !== undefined) return;
    this.#unsubscribe = this.#options.feed.onHealthChange(() => this.#check());
    this.#check();
  }

  stop(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    this.#timer?.cancel();
    // A leader may come and go before the next start.
    this.#unknownSince = undefined;
  }

  #check(): void {
    const { clock, feed, onChange } = this.#options;
    this.#timer?.cancel();
    const before = this.#state;
    if (feed.leaderKnown) {
      this.#unknownSince = undefined;
      this.#state = 'known';
    } else {
      const now = clock.monotonicMs();
      this.#unknownSince ??= { monotonicMs: now, wallMs: clock.wallMs() };
      const remainingMs = PARTITIONED_AFTER_MS - (now - this.#unknownSince.monotonicMs);
      this.#state = remainingMs > 0 ? 'unknown' : 'partitioned';
      if (remainingMs > 0) this.#timer = clock.schedule(remainingMs, () => this.#check());
    }
    if (feed.stallCause !== undefined) this.#state = 'stalled';
    if (feed.isCorrupt) this.#state = 'corrupt';
    // The cause of a stall may have changed.
    if (this.#state !== before || before === 'stalled') onChange();
  }
}
