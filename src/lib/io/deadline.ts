import { setMaxListeners } from 'node:events';
import type { Clock } from './clock.js';

/** Runs `task` with a signal that aborts when the outer one does, or after `timeoutMs`. */
export async function withDeadline<Result>(
  clock: Clock,
  timeoutMs: number,
  outer: AbortSignal | undefined,
  task: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const abort = new AbortController();
  const end = (): void => abort.abort(outer?.reason);
  if (outer?.aborted) end();
  // Any number of tasks may share it.
  if (outer !== undefined) setMaxListeners(0, outer);
  outer?.addEventListener('abort', end);
  const timer = clock.schedule(timeoutMs, () =>
    abort.abort(new Error(`no response within ${timeoutMs / 1000} s`)),
  );
  try {
    return await task(abort.signal);
  } finally {
    timer.cancel();
    outer?.removeEventListener('abort', end);
  }
}
