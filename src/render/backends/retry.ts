import { type Backoff, backoffMs, ConfetdError, systemCode } from '../../lib/index.js';
import { sleep } from '../../lib/io/index.js';
import type { RetryDeps } from './polling.js';
import { configuredBackoff, type Snapshot, type Source, type SourceTiming, type Subtree } from './source.js';

const LOAD_BACKOFF: Backoff = { initialMs: 50, maxMs: 5_000 };

/** Wraps a source so that `load` is retried if the store can't be reached. Subscriptions always retry by themselves. */
export function withRetries(source: Source, timing: SourceTiming, { clock, random }: RetryDeps): Source {
  const { loadAttempts = 1 } = timing;
  const backoff = configuredBackoff(timing, LOAD_BACKOFF);

  async function load(subtrees: readonly Subtree[], signal: AbortSignal): Promise<Snapshot> {
    let previousError: unknown;
    for (let attempt = 1; ; attempt++) {
      try {
        return await source.load(subtrees, signal);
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

  return {
    name: source.name,
    history: source.history,
    canResume: source.canResume,
    load,
    subscribe: (subtrees, listener) => source.subscribe(subtrees, listener),
    close: () => source.close(),
  };
}

/**
 * Whether an error means that the store can't be reached. Failed authentication isn't retried, because some stores lock
 * the account after a few attempts.
 */
export function isUnreachable(error: unknown): boolean {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if (cause instanceof ConfetdError && (cause.code === 'unavailable' || cause.code === 'deadline_exceeded'))
      return true;
    if (UNREACHABLE_CODES.has(systemCode(cause) ?? '')) return true;
  }
  return false;
}

const UNREACHABLE_CODES: ReadonlySet<string> = new Set([
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
  'ETIMEDOUT',
  'EPIPE',
]);
