/** Larger writes always go through the thread pool. */
const MAX_BYTES = 4 * 1024;
/** A disk that needs less time for a write is fast. */
const FAST_MS = 0.3;
/** After a slow write of t ms, the pause is this many times t² ms. */
const PAUSE = 20;
const LONGEST_PAUSE_MS = 60_000;

/**
 * Decides which small writes a thread makes itself instead of leaving them to the thread pool: those of the log, and
 * those of the files that are rendered. That saves two changes of threads for each write, but a slow disk would block
 * the event loop. So it is only done after a write has shown that the disk is fast, until a write of this thread is
 * slow. Then the thread pool writes during a pause, and after it until a write is fast again.
 *
 * The pause grows with the square of the time for which the event loop was blocked: writes of 1 ms can block it for 5 %
 * of the time, writes of 10 ms for 0.5 %, and a disk that is always slow blocks it once.
 */
export class DirectWrites {
  #isFast = false;
  #pausedUntilMs = 0;

  allow(bytes: number): boolean {
    return this.#isFast && bytes <= MAX_BYTES;
  }

  /** A write of this thread has ended now. */
  blocked(tookMs: number, nowMs: number): void {
    if (tookMs < FAST_MS) return;
    this.#isFast = false;
    this.#pausedUntilMs = nowMs + Math.min(PAUSE * tookMs ** 2, LONGEST_PAUSE_MS);
  }

  /** A write in the thread pool has ended now. */
  waited(tookMs: number, nowMs: number): void {
    this.#isFast = tookMs < FAST_MS && nowMs >= this.#pausedUntilMs;
  }
}
