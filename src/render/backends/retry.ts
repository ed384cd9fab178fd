import { backoffMs, ConfetdError, systemCode } from '../../lib/index.js';
import { sleep } from '../../lib/io/index.js';
import type { PollPorts } from './polling.js';
import type { Snapshot, Source, SourceTiming, Subtree } from './source.js';

/** A source that retries `load` if the store can't be reached. Following always retries by itself. */
export function withRetries(source: Source, timing: SourceTiming, { clock, random }: PollPorts): Source {
  const { loadAttempts = 1, initialRetryMs = 50, maxRetryMs = 5_000 } = timing;

  async function load(subtrees: readonly Subtree[], signal: AbortSignal): Promise<Snapshot> {
    let before: unknown;
    for (let attempt = 1; ; attempt++) {
      try {
        return await source.load(subtrees, signal);
      } catch (error) {
        // An attempt that was aborted halfway has a less useful error than the one before it.
        if (signal.aborted) throw before ?? error;
        if (attempt >= loadAttempts || !isUnreachable(error)) throw error;
        before = error;
        await sleep(
          clock,
          backoffMs(attempt - 1, { initialMs: initialRetryMs, maxMs: maxRetryMs }, random),
          signal,
        );
        if (signal.aborted) throw error;
      }
    }
  }

  return {
    name: source.name,
    history: source.history,
    load,
    subscribe: (subtrees, listener) => source.subscribe(subtrees, listener),
    close: () => source.close(),
  };
}

/**
 * Whether an error means that the store can't be reached. A refused login isn't retried, because some stores lock the
 * account after a few attempts.
 */
export function isUnreachable(error: unknown): boolean {
  for (let at = error; at instanceof Error; at = at.cause) {
    if (at instanceof ConfetdError && (at.code === 'unavailable' || at.code === 'deadline_exceeded'))
      return true;
    if (UNREACHABLE.has(systemCode(at) ?? '')) return true;
  }
  return false;
}

const UNREACHABLE: ReadonlySet<string> = new Set([
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
  'ETIMEDOUT',
  'EPIPE',
]);
