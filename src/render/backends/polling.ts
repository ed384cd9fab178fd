import { setMaxListeners } from 'node:events';
import { type Backoff, backoffMs, messageOf } from '../../lib/index.js';
import { type Clock, type Random, sleep, withDeadline } from '../../lib/io/index.js';
import { type ReadLoop, Rereads } from './rereads.js';
import {
  configuredBackoff,
  type Snapshot,
  type Source,
  type SourceListener,
  type SourceSubscription,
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
  /** One for each subscription, so that catching up doesn't depend on the reads of the others. */
  const allRereads = new Set<Rereads>();

  async function poll(
    subtrees: readonly Subtree[],
    listener: SourceListener,
    onRead: (revision: number) => void,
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
        onRead(snapshot.revision);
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

  function subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    const rereads = new Rereads(clock);
    let reached = 0;
    const onRead = (revision: number): void => {
      reached = revision;
    };
    const subscription = subscriptions.start((signal) =>
      rereads.run(signal, async (loop) => {
        const task = () => poll(subtrees, listener, onRead, loop, signal);
        allRereads.add(rereads);
        await (source.whileReading?.(subtrees, task) ?? task());
        allRereads.delete(rereads);
      }),
    );
    return {
      ...subscription,
      catchUp: async (revision, signal) => {
        while (reached < revision && allRereads.has(rereads) && !signal.aborted)
          await rereads.request(signal);
      },
    };
  }

  return {
    name: source.name,
    detectRestores: (restoreDeps) => source.detectRestores?.(restoreDeps),
    history: source.history,
    load: (subtrees, signal) => source.load(subtrees, signal),
    subscribe,
    refresh: async (signal) => {
      // Each request listens to the signal.
      setMaxListeners(0, signal);
      await Promise.all([...allRereads].map((rereads) => rereads.request(signal)));
      return true;
    },
    close: () => subscriptions.close().then(() => source.close()),
  };
}

/** Returns the delay before a store is read again; `failures` is the number of earlier consecutive failures. */
export function retryDelayMs(random: Random, failures: number, timing: SourceTiming = {}): number {
  return backoffMs(failures, configuredBackoff(timing, POLL_BACKOFF), random);
}
