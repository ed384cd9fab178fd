import { type Backoff, backoffMs, messageOf } from '../../lib/index.js';
import { type Clock, type Random, sleep, withDeadline } from '../../lib/io/index.js';
import { type ReadLoop, Rereads } from './rereads.js';
import {
  configuredBackoff,
  type Snapshot,
  type Source,
  type SourceListener,
  type SourceTiming,
  Subscriptions,
  type Subtree,
} from './source.js';

export const READ_TIMEOUT_MS = 15_000;
const POLL_BACKOFF: Backoff = { initialMs: 100, maxMs: 10_000 };

/** The clock for delays between attempts, and the source of their jitter. */
export interface RetryDeps {
  readonly clock: Clock;
  readonly random: Random;
}

/** Wraps a source so that it is read periodically instead of being watched, as confd does without `-watch`. */
export function withPolling(
  source: Source,
  intervalMs: number,
  deps: RetryDeps,
  timing: SourceTiming = {},
): Source {
  const { clock, random } = deps;
  const { readTimeoutMs = READ_TIMEOUT_MS } = timing;
  const subscriptions = new Subscriptions();
  const rereads = new Rereads();

  async function poll(
    subtrees: readonly Subtree[],
    listener: SourceListener,
    loop: ReadLoop,
    signal: AbortSignal,
  ): Promise<void> {
    let last: Snapshot | undefined;
    let isDisconnected = true;
    for (let failures = 0; !signal.aborted; ) {
      try {
        const delivered = loop.begin();
        const snapshot = await withDeadline(clock, readTimeoutMs, signal, (deadline) =>
          source.load(subtrees, deadline),
        );
        if (signal.aborted) return;
        if (isDisconnected) listener.connected(`${source.name}, read every ${intervalMs / 1000} s`);
        isDisconnected = false;
        failures = 0;
        const isUnchanged =
          last !== undefined &&
          last.origin === snapshot.origin &&
          last.revision === snapshot.revision &&
          last.restoredAt === snapshot.restoredAt;
        if (!isUnchanged) listener.snapshot(snapshot);
        last = snapshot;
        delivered();
        await loop.idle((idle) => sleep(clock, intervalMs, idle));
      } catch (error) {
        if (signal.aborted) return;
        if (!isDisconnected || failures === 0) listener.disconnected(messageOf(error));
        isDisconnected = true;
        const delayMs = Math.min(intervalMs, retryDelayMs(random, failures++, timing));
        await loop.idle((idle) => sleep(clock, delayMs, idle));
      }
    }
  }

  return {
    name: source.name,
    detectRestores: (restoreDeps) => source.detectRestores?.(restoreDeps),
    history: source.history,
    load: (subtrees, signal) => source.load(subtrees, signal),
    subscribe: (subtrees, listener) =>
      subscriptions.start((signal) => rereads.run(signal, (loop) => poll(subtrees, listener, loop, signal))),
    refresh: (signal) => rereads.request(signal).then(() => true),
    close: () => subscriptions.close().then(() => source.close()),
  };
}

/** Returns the delay before a store is read again; `failures` is the number of earlier consecutive failures. */
export function retryDelayMs(random: Random, failures: number, timing: SourceTiming = {}): number {
  return backoffMs(failures, configuredBackoff(timing, POLL_BACKOFF), random);
}
