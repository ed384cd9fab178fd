import { setMaxListeners } from 'node:events';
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
    const finish = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', finish);
      resolve();
    };
    const timer = clock.schedule(delayMs, finish);
    signal?.addEventListener('abort', finish, { once: true });
  });
}

/** Waits for a task, but resolves with undefined after `timeoutMs`. The task isn't cancelled. */
export function withTimeout<T>(clock: Clock, timeoutMs: number, task: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.schedule(timeoutMs, () => resolve(undefined));
    task.finally(() => timer.cancel()).then(resolve, reject);
  });
}

/** Resolves with undefined when the signal aborts first. A later result of the promise is ignored. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => resolve(undefined);
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
    void promise.then(resolve, reject).then(() => signal.removeEventListener('abort', onAbort));
  });
}

/** Sleeps for the given number of milliseconds, or less if the operation is aborted or reaches its deadline. */
export type Delay = (ms: number) => Promise<void>;

/** The reason with which {@link withDeadline} aborts its task. */
export class DeadlineError extends Error {}

/** Runs `task` with a signal that aborts when the outer one does, or after `timeoutMs`. */
export async function withDeadline<Result>(
  clock: Clock,
  timeoutMs: number,
  outer: AbortSignal | undefined,
  task: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const abort = new AbortController();
  const onAbort = (): void => abort.abort(outer?.reason);
  if (outer?.aborted) onAbort();
  // Any number of tasks may share the outer signal.
  if (outer !== undefined) setMaxListeners(0, outer);
  outer?.addEventListener('abort', onAbort);
  const timer = clock.schedule(timeoutMs, () =>
    abort.abort(new DeadlineError(`no response within ${timeoutMs / 1000} s`)),
  );
  try {
    return await task(abort.signal);
  } finally {
    timer.cancel();
    outer?.removeEventListener('abort', onAbort);
  }
}

const RETRY_DELAY_MS = 250;

/**
 * Repeats `attempt` while it rejects, for something that doesn't exist yet. The last attempt starts after `timeoutMs`,
 * and its error is passed on. `attempt` has to limit its own duration.
 */
export async function retryFor<Result>(
  clock: Clock,
  timeoutMs: number,
  attempt: (remainingMs: number) => Promise<Result>,
): Promise<Result> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const remainingMs = (): number => Math.max(0, deadlineMs - clock.monotonicMs());
  for (;;) {
    try {
      return await attempt(remainingMs());
    } catch (error) {
      if (remainingMs() === 0) throw error;
    }
    await sleep(clock, Math.min(RETRY_DELAY_MS, remainingMs()));
  }
}
