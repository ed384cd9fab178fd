/** Larger writes always go through the thread pool. */
const MAX_BYTES = 4 * 1024;
/** A disk that needs less time for a write is fast. */
const FAST_MS = 0.3;
/** After a slow write of t ms, the pause is this many times t² ms. */
const PAUSE_FACTOR = 20;
const MAX_PAUSE_MS = 60_000;

/**
 * Decides which small writes a thread makes itself instead of leaving them to the thread pool: those of the log, and
 * those of the files that are rendered. That saves two thread switches for each write, but a slow disk would block
 * the event loop. So it is only done after a write has shown that the disk is fast, until a write of this thread is
 * slow. Then the thread pool writes during a pause, and after it until a write is fast again.
 *
 * The pause grows with the square of the time for which the event loop was blocked: writes of 1 ms can block it for 5 %
 * of the time, writes of 10 ms for 0.5 %, and a disk that is always slow blocks it once.
 */
export class BlockingWritePolicy {
  #isFast = false;
  #pausedUntilMs = 0;

  allows(bytes: number): boolean {
    return this.#isFast && bytes <= MAX_BYTES;
  }

  /** Records a blocking write that has just completed. */
  recordBlocking(durationMs: number, nowMs: number): void {
    if (durationMs < FAST_MS) return;
    this.#isFast = false;
    this.#pausedUntilMs = nowMs + Math.min(PAUSE_FACTOR * durationMs ** 2, MAX_PAUSE_MS);
  }

  /** Records a write in the thread pool that has just completed. */
  recordPooled(durationMs: number, nowMs: number): void {
    this.#isFast = durationMs < FAST_MS && nowMs >= this.#pausedUntilMs;
  }
}
