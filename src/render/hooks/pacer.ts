import type { Backoff } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { Wait } from '../confdir/index.ts';
import { type Loop, loopEndsAtMs, nextLoopCount } from '../model/index.ts';
import type { HookBatch } from './input.ts';

/**
 * The delay for a hook that seems to trigger itself. The delay starts lower than for reloads, because any burst looks
 * like a loop at first, and its last change mustn't be late.
 */
const LOOP_BACKOFF: Backoff = { initialMs: 16, maxMs: 60_000 };
/** A loop is reported from this count on, at which the delay has grown to 2 s. */
const REPORTED_LOOP_COUNT = 11;
const NO_LOOP: Loop = { beganAtMs: Number.NEGATIVE_INFINITY, endedAtMs: undefined, count: 0 };

/**
 * Decides how soon a hook may run for new changes: after its `wait`, and ever later if it triggers itself. A round is
 * the runs for the changes that were there at its beginning. Times are in terms of Clock.monotonicMs().
 */
export class Pacer {
  readonly #clock: Clock;
  /** The changes since the beginning of the last round. */
  #changes: { readonly firstAtMs: number; readonly lastAtMs: number } | undefined;
  #lastKey = '';
  #loop = NO_LOOP;
  #isLooping = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Set if the hook seems to trigger itself: a key that changes during its runs. */
  get loopKey(): string | undefined {
    return this.#isLooping ? this.#lastKey : undefined;
  }

  dueAtMs(wait: Wait | undefined): number {
    const changes = this.#changes;
    if (changes === undefined) return Number.NEGATIVE_INFINITY;
    const quietAtMs = Math.min(changes.lastAtMs + (wait?.minMs ?? 0), changes.firstAtMs + (wait?.maxMs ?? 0));
    return Math.max(quietAtMs, loopEndsAtMs(this.#loop, [changes], LOOP_BACKOFF));
  }

  onChanges({ events }: HookBatch): void {
    const nowMs = this.#clock.monotonicMs();
    this.#changes = { firstAtMs: this.#changes?.firstAtMs ?? nowMs, lastAtMs: nowMs };
    this.#lastKey = events.at(-1)?.key ?? this.#lastKey;
  }

  beginRound(): void {
    const count = nextLoopCount(this.#loop, [this.#changes]);
    const nowMs = this.#clock.monotonicMs();
    const { beganAtMs, endedAtMs = beganAtMs } = this.#loop;
    // A slow hook on busy keys also sees changes during each run. What marks a loop is that none come between the runs.
    // So report one only after a pause as long as the last round: unrelated changes can miss a shorter one by chance.
    const wasLongPause = nowMs - endedAtMs >= Math.min(endedAtMs - beganAtMs, LOOP_BACKOFF.maxMs);
    this.#isLooping = count >= REPORTED_LOOP_COUNT && (this.#isLooping || wasLongPause);
    this.#loop = { beganAtMs: nowMs, endedAtMs: undefined, count };
    this.#changes = undefined;
  }

  /** Records the end of a run. Call this before the run is reported, or reactions to the report would count as a loop. */
  endRun(): void {
    this.#loop = { ...this.#loop, endedAtMs: this.#clock.monotonicMs() };
  }

  /** Forgets all changes and runs so far. */
  reset(): void {
    this.#changes = undefined;
    this.#loop = NO_LOOP;
    this.#isLooping = false;
  }
}
