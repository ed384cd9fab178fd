import { type Backoff, backoffMs, ConfetdError, systemCode } from '../lib/index.ts';
import { DeadlineError, sleep } from '../lib/io/index.ts';
import type { RetryDeps } from './read-loops.ts';
import { configuredBackoff, type Source, type SourceTiming } from './source.ts';

const LOAD_BACKOFF: Backoff = { initialMs: 50, maxMs: 5_000 };
/** If only time limits the attempts, a longer delay would miss a store that starts shortly before the time is up. */
const MAX_WAITING_DELAY_MS = 500;

/** Repeats a task while the store can't be reached, up to `timing.loadAttempts` times in all. */
export async function whileUnreachable<Result>(
  task: () => Promise<Result>,
  timing: SourceTiming,
  { clock, random }: RetryDeps,
  signal: AbortSignal,
): Promise<Result> {
  const { loadAttempts = 1 } = timing;
  const { initialMs, maxMs } = configuredBackoff(timing, LOAD_BACKOFF);
  const limitMs = Number.isFinite(loadAttempts) ? maxMs : Math.max(initialMs, MAX_WAITING_DELAY_MS);
  const backoff = { initialMs, maxMs: Math.min(maxMs, limitMs) };
  let previousError: unknown;
  for (let attempt = 1; ; attempt++) {
    try {
      return await task();
    } catch (error) {
      // An attempt that was aborted halfway has a less useful error than the one before it.
      if (signal.aborted) throw previousError ?? error;
      if (attempt >= loadAttempts || !isUnreachable(error)) throw error;
      previousError = error;
      await sleep(clock, backoffMs(attempt - 1, backoff, random), signal);
      if (signal.aborted) throw error;
    }
  }
}

/** Wraps a source so that loads are retried if the store can't be reached. Subscriptions always retry by themselves. */
export function withRetries(source: Source, timing: SourceTiming, deps: RetryDeps): Source {
  const retried = <Result>(load: () => Promise<Result>, signal: AbortSignal): Promise<Result> =>
    whileUnreachable(load, timing, deps, signal);
  const { history } = source;
  return {
    name: source.name,
    detectRestores: (restoreDeps) => source.detectRestores?.(restoreDeps),
    checkLastLoad: (restoreDeps, signal) =>
      retried(async () => await source.checkLastLoad?.(restoreDeps, signal), signal),
    history: history && {
      isOwnMember: history.isOwnMember,
      loadAt: (subtrees, revision, signal) =>
        retried(() => history.loadAt(subtrees, revision, signal), signal),
      deletedAt: (...args) => history.deletedAt(...args),
    },
    mayDeny: source.mayDeny,
    canResume: source.canResume,
    load: (subtrees, signal) => retried(() => source.load(subtrees, signal), signal),
    subscribe: (subtrees, listener) => source.subscribe(subtrees, listener),
    refresh: async (signal) => (await source.refresh?.(signal)) ?? false,
    close: () => source.close(),
  };
}

/**
 * Whether an error means that the store can't be reached, or doesn't serve yet. Failed authentication isn't retried,
 * because some stores lock the account after a few attempts.
 */
export function isUnreachable(error: unknown): boolean {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if (cause instanceof ConfetdError && (cause.code === 'unavailable' || cause.code === 'deadline_exceeded'))
      return true;
    if (cause instanceof DeadlineError || UNREACHABLE_CODES.has(systemCode(cause) ?? '')) return true;
  }
  return false;
}

const UNREACHABLE_CODES: ReadonlySet<string> = new Set([
  'ECONNREFUSED',
  'ECONNRESET',
  'EADDRNOTAVAIL',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
  'ETIMEDOUT',
  'EPIPE',
]);
