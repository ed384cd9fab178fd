import { EventEmitter, once } from 'node:events';

/** Notifies waiters of the next change, and rejects once changes can no longer be reported. */
export class ChangeSignal {
  #count = 0;
  #failure: Error | undefined;
  /** Any number of subscriptions may wait. */
  readonly #events = new EventEmitter().setMaxListeners(0);

  /** Number of changes signalled so far. Get it before reading the keys, and pass it to {@link after}. */
  get count(): number {
    return this.#count;
  }

  notify(): void {
    this.#count++;
    this.#events.emit('wake');
  }

  /** Fails permanently; only the first error counts. */
  fail(error: Error): void {
    this.#failure ??= error;
    this.#events.emit('wake');
  }

  /**
   * Resolves when more than `count` changes have been signalled, or when the signal aborts; rejects after a failure.
   */
  async after(count: number, signal: AbortSignal): Promise<void> {
    while (this.#count === count && !signal.aborted) {
      if (this.#failure !== undefined) throw this.#failure;
      // Rejects only if the signal aborts.
      await once(this.#events, 'wake', { signal }).catch(() => undefined);
    }
  }
}
