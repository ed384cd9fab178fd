import { ConfetdError } from '../../../lib/index.js';
import type { Clock, Timer } from '../../../lib/io/index.js';
import type { RenderWaitResponse } from '../../../proto/generated/render.js';
import type { Reason } from '../core/reasons.js';
import type { Range } from '../keys/changes.js';

/** What happened to changes at one destination. */
export interface Outcome {
  readonly dest: string;
  /** The revisions whose changes it has processed. */
  readonly range: Range;
  /** Revision of the render. */
  readonly revision: number;
  /** Clock.monotonicMs() of the swap; undefined if nothing was written. */
  readonly swappedAtMs: number | undefined;
  /** Clock.monotonicMs() at the end of the last command. */
  readonly endedAtMs: number;
  /** Undefined on success. */
  readonly reason: Reason | undefined;
}

/** The part of a response that concerns the revision itself. */
export interface RevisionOutcome extends Pick<RenderWaitResponse, 'files' | 'latencyMs' | 'timedOut'> {
  /** The files that the revision concerns, whether or not they had to be written. */
  readonly concerned: ReadonlySet<string>;
  readonly problems: readonly { readonly dest: string; readonly reason: Reason }[];
}

/** Maximum number of remembered outcomes of each kind and of commits, and of waiting callers. */
const MAX_REMEMBERED = 1024;
const MAX_WAITING = 1024;

interface Waiter {
  readonly revision: number;
  readonly timer: Timer;
  answer(timedOut: boolean): void;
}

/** Reports what happened to a revision. Recent outcomes are remembered for callers that ask late. */
export class Outcomes {
  readonly #clock: Clock;
  /** Kept separately, so that many successes don't displace the one failure. */
  readonly #good: Outcome[] = [];
  readonly #failed: Outcome[] = [];
  /** Commit times, by ascending revision. */
  readonly #commits: { readonly revision: number; readonly atMs: number }[] = [];
  readonly #waiting = new Set<Waiter>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a caller is waiting, so that `processed` has to be called. */
  get isAwaited(): boolean {
    return this.#waiting.size > 0;
  }

  /** Records that everything up to a revision was committed no later than `atMs`. */
  committed(revision: number, atMs: number): void {
    this.#commits.push({ revision, atMs });
    if (this.#commits.length > MAX_REMEMBERED) this.#commits.shift();
  }

  record(outcome: Outcome): void {
    const kind = outcome.reason === undefined ? this.#good : this.#failed;
    kind.push(outcome);
    if (kind.length > MAX_REMEMBERED) kind.shift();
  }

  /** The source went back, so earlier commits belong to another history. */
  restart(): void {
    this.#commits.length = 0;
    for (const kind of [this.#good, this.#failed]) kind.length = 0;
  }

  /** Everything affected by changes up to a revision has been applied or has failed. */
  processed(revision: number): void {
    for (const waiter of this.#waiting) if (waiter.revision <= revision) waiter.answer(false);
  }

  /**
   * Resolves once the revision is processed, or after `timeoutMs` with what is known by then. `processed` is the newest
   * processed revision.
   */
  async wait(revision: number, timeoutMs: number, processed: number): Promise<RevisionOutcome> {
    if (revision <= processed) return this.#answer(revision, false);
    if (this.#waiting.size >= MAX_WAITING) {
      throw new ConfetdError(
        'resource_exhausted',
        `confetd: more than ${MAX_WAITING} callers wait for renders`,
      );
    }
    return new Promise((resolve) => {
      const answer = (timedOut: boolean): void => {
        this.#waiting.delete(waiter);
        waiter.timer.cancel();
        resolve(this.#answer(revision, timedOut));
      };
      const timer = this.#clock.schedule(timeoutMs, () => answer(true));
      const waiter: Waiter = { revision, timer, answer };
      this.#waiting.add(waiter);
    });
  }

  /** Answers all waiting callers, since there will be no more outcomes. */
  close(): void {
    for (const waiter of this.#waiting) waiter.answer(true);
  }

  #answer(revision: number, timedOut: boolean): RevisionOutcome {
    const own = [...this.#good, ...this.#failed].filter(
      ({ range }) => range.from <= revision && revision <= range.to,
    );
    const committedAtMs = this.#commits.find((commit) => commit.revision >= revision)?.atMs;
    const since = (atMs: number): number =>
      committedAtMs === undefined ? 0 : Math.max(0, atMs - committedAtMs);
    const files = own.flatMap((outcome) =>
      outcome.swappedAtMs === undefined
        ? []
        : [{ dest: outcome.dest, revision: outcome.revision, latencyMs: since(outcome.swappedAtMs) }],
    );
    return {
      files,
      latencyMs: Math.max(0, ...own.map(({ endedAtMs }) => since(endedAtMs))),
      timedOut,
      concerned: new Set(own.map(({ dest }) => dest)),
      problems: own.flatMap(({ dest, reason }) => (reason === undefined ? [] : { dest, reason })),
    };
  }
}
