/** A timer that can be cancelled; cancelling one that has fired has no effect. */
export interface Timer {
  cancel(): void;
}

/** Time is injected, so that a whole cluster can run under virtual time. */
export interface Clock {
  /** Milliseconds since an arbitrary point, including fractions; never decreases. For durations and deadlines. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch; may jump. For display and for lease IDs. */
  wallMs(): number;
  /** Runs `task` once after `delayMs`; as soon as possible if that is negative. */
  schedule(delayMs: number, task: () => void): Timer;
  /**
   * Resolves after everything that is already due has run. Long-running work calls this to avoid blocking the event
   * loop.
   */
  yield(): Promise<void>;
}

/** Resolves after `delayMs`, or as soon as the signal aborts. */
export function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) {
      resolve();
      return;
    }
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = clock.schedule(delayMs, end);
    signal?.addEventListener('abort', end, { once: true });
  });
}

/** Waits for a task, but resolves with undefined after `limitMs`. The task isn't cancelled. */
export function within<T>(clock: Clock, limitMs: number, task: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.schedule(limitMs, () => resolve(undefined));
    task.finally(() => timer.cancel()).then(resolve, reject);
  });
}

/** Resolves with undefined when the signal aborts first. What the promise does after that is ignored. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const end = (): void => resolve(undefined);
    signal.addEventListener('abort', end, { once: true });
    if (signal.aborted) end();
    void promise.then(resolve, reject).then(() => signal.removeEventListener('abort', end));
  });
}

/** Pauses for the given number of milliseconds, or less if there is no time to wait. */
export type Rest = (ms: number) => Promise<void>;
