import type { Clock, Timer } from '../../lib/io/index.ts';
import type { MemberService } from '../../store/index.ts';

/** Number of election timeouts without a leader after which a stream that requires a leader ends. */
const LEADERLESS_ELECTIONS = 3;

type MonitoredMember = Pick<MemberService, 'leader' | 'onHealthChange'>;

/**
 * Ends streams that require a leader after three election timeouts without one, so that their clients try another
 * member instead of waiting.
 */
export class LeaderLossMonitor {
  readonly #member: MonitoredMember;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #streams = new Set<() => void>();
  #unsubscribe: (() => void) | undefined;
  /** Runs while there is no leader. */
  #timer: Timer | undefined;

  constructor(member: MonitoredMember, clock: Clock, electionTimeoutMs: number) {
    this.#member = member;
    this.#clock = clock;
    this.#timeoutMs = LEADERLESS_ELECTIONS * electionTimeoutMs;
  }

  /** Calls `onLost` once if there is no leader for too long; the returned function cancels this. */
  track(onLost: () => void): () => void {
    // A new function each time, so that the same callback can be registered twice.
    const stream = () => onLost();
    this.#streams.add(stream);
    this.#unsubscribe ??= this.#member.onHealthChange(() => this.#check());
    this.#check();
    return () => {
      this.#streams.delete(stream);
    };
  }

  stop(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    this.#cancelTimer();
    this.#streams.clear();
  }

  #check(): void {
    if (this.#member.leader !== 0n) this.#cancelTimer();
    else this.#timer ??= this.#clock.schedule(this.#timeoutMs, () => this.#endStreams());
  }

  #cancelTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #endStreams(): void {
    this.#timer = undefined;
    const streams = [...this.#streams];
    this.#streams.clear();
    for (const onLost of streams) onLost();
  }
}
