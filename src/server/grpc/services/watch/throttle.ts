import type { Clock } from '../../../../lib/io/index.ts';

/*
 * A response costs the server and the client many times more than one more event in it. So when a revision has gone to
 * many watchers, those watchers get their next response only after a pause, with all revisions since. Other watchers, and
 * events that follow a quiet period, aren't delayed. See docs/decisions/0035.
 */

/** The pause for each response of a round: about the time that sending and receiving it takes. */
const PAUSE_PER_RESPONSE_MS = 0.01;
const MAX_PAUSE_MS = 10;
/** A smaller round is followed by no pause, because a timer would take much longer than its responses. */
const MIN_RESPONSES = 50;

export interface ThrottledWatcher {
  /** The pause is over: the watcher must send its deferred events, as a part of this round. */
  sendDeferred(round: Round): void;
}

/** Responses to different watchers that are sent at the same time. */
export class Round {
  readonly #clock: Clock;
  readonly #startMs: number;
  #responses = 0;
  readonly #deferred = new Set<ThrottledWatcher>();

  constructor(clock: Clock, startMs: number) {
    this.#clock = clock;
    this.#startMs = startMs;
  }

  /** Counts a response. */
  join(): this {
    this.#responses++;
    return this;
  }

  /** Returns whether a watcher of this round must wait with its next response. If so, it is called at the end of the pause. */
  defer(watcher: ThrottledWatcher, committedAtMs: number): boolean {
    if (this.#responses < MIN_RESPONSES) return false;
    // A large revision is delivered some time after its commit, which may therefore precede this round.
    const elapsedMs = Math.max(0, committedAtMs - this.#startMs);
    const remainingMs = Math.min(this.#responses * PAUSE_PER_RESPONSE_MS, MAX_PAUSE_MS) - elapsedMs;
    if (remainingMs <= 0) return false;
    if (this.#deferred.size === 0) this.#clock.schedule(remainingMs, () => this.#endPause());
    this.#deferred.add(watcher);
    return true;
  }

  #endPause(): void {
    const next = new Round(this.#clock, this.#clock.monotonicMs());
    for (const watcher of this.#deferred) watcher.sendDeferred(next.join());
    this.#deferred.clear();
  }
}

/** Groups the responses to newly committed revisions into rounds. All streams of a server share one. */
export class Throttle {
  readonly #clock: Clock;
  #latest: { readonly revision: number; readonly round: Round } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a response that is sent at the commit of a revision, and returns its round. */
  join(revision: number, committedAtMs: number): Round {
    if (this.#latest?.revision !== revision)
      this.#latest = { revision, round: new Round(this.#clock, committedAtMs) };
    return this.#latest.round.join();
  }
}
