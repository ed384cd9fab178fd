import type { Clock, Timer } from '../../lib/io/index.js';
import type { MemberService } from '../../store/index.js';

/** Number of election timeouts without a leader after which a stream that requires a leader ends. */
const LEADERLESS_TICKS = 3;

/**
 * Ends streams that require a leader after three election timeouts without one, so that their clients try another
 * member instead of waiting.
 */
export class LeaderLossMonitor {
  readonly #member: Pick<MemberService, 'leader'>;
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #streams = new Set<() => void>();
  #leaderlessTicks = 0;
  #timer: Timer | undefined;

  constructor(member: Pick<MemberService, 'leader'>, clock: Clock, electionTimeoutMs: number) {
    this.#member = member;
    this.#clock = clock;
    this.#tickMs = electionTimeoutMs;
  }

  /** Calls `onLost` once if there is no leader for too long; the returned function cancels this. */
  track(onLost: () => void): () => void {
    // A new function each time, so that the same callback can be registered twice.
    const stream = () => onLost();
    this.#streams.add(stream);
    this.#arm();
    return () => {
      this.#streams.delete(stream);
    };
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#streams.clear();
  }

  #arm(): void {
    if (this.#timer !== undefined || this.#streams.size === 0) return;
    this.#timer = this.#clock.schedule(this.#tickMs, () => {
      this.#timer = undefined;
      this.#tick();
    });
  }

  #tick(): void {
    this.#leaderlessTicks = this.#member.leader === 0n ? this.#leaderlessTicks + 1 : 0;
    if (this.#leaderlessTicks >= LEADERLESS_TICKS) {
      this.#leaderlessTicks = 0;
      const streams = [...this.#streams];
      this.#streams.clear();
      for (const onLost of streams) onLost();
    }
    this.#arm();
  }
}
