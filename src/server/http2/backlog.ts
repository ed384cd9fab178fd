/** Unsent responses to one kind of request above which no more of that kind are served on the connection. */
export const MAX_UNSENT_BYTES = 32 * 1024 * 1024;

/** A stream that waits until fewer responses are queued. */
export interface WaitingStream {
  /** Called when {@link Backlog.isFull} may have become false. */
  onBackpressureEased(): void;
}

/**
 * The queued responses to one kind of request on one connection. While there are too many, further requests of that kind
 * wait. Other kinds don't, so that a client's large reads delay neither its writes nor its watches.
 */
export class Backlog {
  /**
   * Queued responses only. Partial requests must not cause backpressure, because a paused stream could never complete
   * them.
   */
  unsentBytes = 0;
  readonly #waiting = new Set<WaitingStream>();

  /** If it is full, the stream is notified when that may have changed. */
  isFull(stream: WaitingStream): boolean {
    if (this.unsentBytes <= MAX_UNSENT_BYTES) return false;
    this.#waiting.add(stream);
    return true;
  }

  remove(stream: WaitingStream): void {
    // A lookup would make V8 assign a hash to the stream.
    if (this.#waiting.size > 0) this.#waiting.delete(stream);
  }

  /** Notifies the waiting streams, the oldest first, for as long as there is room. */
  resumeWaiting(): void {
    for (const stream of this.#waiting) {
      if (this.unsentBytes > MAX_UNSENT_BYTES) return;
      this.#waiting.delete(stream);
      stream.onBackpressureEased();
    }
  }
}
