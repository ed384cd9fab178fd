import { backoffMs, messageOf } from '../../lib/index.js';
import { type Clock, type Random, sleep, withDeadline } from '../../lib/io/index.js';
import {
  type Snapshot,
  type Source,
  type SourceListener,
  type SourceTiming,
  Subscriptions,
  type Subtree,
} from './source.js';

export interface PollPorts {
  readonly clock: Clock;
  readonly random: Random;
}

/** A source that is read periodically instead of being followed, as confd does without `-watch`. */
export function withPolling(
  source: Source,
  intervalMs: number,
  ports: PollPorts,
  timing: SourceTiming = {},
): Source {
  const { clock, random } = ports;
  const { readTimeoutMs = READ_TIMEOUT_MS } = timing;
  const followings = new Subscriptions();

  async function poll(
    subtrees: readonly Subtree[],
    listener: SourceListener,
    signal: AbortSignal,
  ): Promise<void> {
    let last: Snapshot | undefined;
    let lost = true;
    for (let failures = 0; !signal.aborted; ) {
      let delayMs = intervalMs;
      try {
        const snapshot = await withDeadline(clock, readTimeoutMs, signal, (bounded) =>
          source.load(subtrees, bounded),
        );
        if (signal.aborted) return;
        if (lost) listener.connected(`${source.name}, read every ${intervalMs / 1000} s`);
        lost = false;
        failures = 0;
        const same =
          last !== undefined && last.origin === snapshot.origin && last.revision === snapshot.revision;
        if (!same) listener.snapshot(snapshot);
        last = snapshot;
      } catch (error) {
        if (signal.aborted) return;
        if (!lost || failures === 0) listener.disconnected(messageOf(error));
        lost = true;
        delayMs = Math.min(delayMs, retryMs(random, failures++, timing));
      }
      await sleep(clock, delayMs, signal);
    }
  }

  return {
    name: source.name,
    history: source.history,
    load: (subtrees, signal) => source.load(subtrees, signal),
    subscribe: (subtrees, listener) => followings.start((signal) => poll(subtrees, listener, signal)),
    close: () => followings.close().then(() => source.close()),
  };
}

/** Delay before a store is read again after a failure. */
export function retryMs(random: Random, failures: number, timing: SourceTiming = {}): number {
  return backoffMs(
    failures,
    { initialMs: timing.initialRetryMs ?? FIRST_RETRY_MS, maxMs: timing.maxRetryMs ?? MAX_RETRY_MS },
    random,
  );
}

export const READ_TIMEOUT_MS = 15_000;
const FIRST_RETRY_MS = 100;
const MAX_RETRY_MS = 10_000;
