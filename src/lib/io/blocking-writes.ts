/** Larger writes always go through the thread pool. */
const MAX_BYTES = 4 * 1024;
/** A write that takes less than this counts as fast. */
const FAST_MS = 0.3;
/** After a slow write of t ms, the cooldown is this many times t² ms. */
const COOLDOWN_FACTOR = 20;
const MAX_COOLDOWN_MS = 60_000;

/**
 * Decides whether a small write to the WAL or to a rendered file is done synchronously instead of in the thread pool. A
 * synchronous write saves two thread switches for each write, but a slow disk would block the event loop. So writes are
 * synchronous only after one in the thread pool was fast. A slow synchronous write starts a cooldown: writes use the
 * thread pool until the cooldown has passed and one of them is fast again.
 *
 * The cooldown grows with the square of the time for which the event loop was blocked: writes of 1 ms can block it for
 * 5 % of the time, writes of 10 ms for 0.5 %, and a disk that is always slow blocks it once.
 */
export class BlockingWritePolicy {
  #isFast = false;
  #cooldownUntilMs = 0;

  allows(bytes: number): boolean {
    return this.#isFast && bytes <= MAX_BYTES;
  }

  /** Records a blocking write that has just completed. */
  recordBlocking(durationMs: number, nowMs: number): void {
    if (durationMs < FAST_MS) return;
    this.#isFast = false;
    this.#cooldownUntilMs = nowMs + Math.min(COOLDOWN_FACTOR * durationMs ** 2, MAX_COOLDOWN_MS);
  }

  /** Records a write in the thread pool that has just completed. */
  recordPooled(durationMs: number, nowMs: number): void {
    this.#isFast = durationMs < FAST_MS && nowMs >= this.#cooldownUntilMs;
  }
}
