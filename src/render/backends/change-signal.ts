import { EventEmitter, once } from 'node:events';
import { unlessAborted } from '../../lib/io/index.js';

/** Notifies waiters of the next change, and rejects once changes can no longer be reported. */
export class ChangeSignal {
  #count = 0;
  #failure: Error | undefined;
  /** Any number of followings may wait. */
  readonly #events = new EventEmitter().setMaxListeners(0);

  /** Number of changes signalled so far. Take it before reading. */
  get count(): number {
    return this.#count;
  }

  tell(): void {
    this.#count++;
    this.#events.emit('wake');
  }

  /** Fails permanently; only the first error counts. */
  fail(error: Error): void {
    this.#failure ??= error;
    this.#events.emit('wake');
  }

  /** Resolves when more than `count` changes have been signalled, or with the signal; rejects after a failure. */
  async after(count: number, signal: AbortSignal): Promise<void> {
    while (this.#count === count && !signal.aborted) {
      if (this.#failure !== undefined) throw this.#failure;
      // Rejects only if the signal aborts.
      await once(this.#events, 'wake', { signal }).catch(() => undefined);
    }
  }
}

/** Settles like the task, but rejects as soon as the signal aborts. The caller then has to end the task. */
export async function orAborted<Result>(task: Promise<Result>, signal: AbortSignal): Promise<Result> {
  const result = await unlessAborted(task, signal);
  signal.throwIfAborted();
  return result as Result;
}
