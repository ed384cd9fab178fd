import { setMaxListeners } from 'node:events';
import { sleep, withDeadline } from '../lib/io/index.ts';
import { READ_TIMEOUT_MS, type Reader, ReadLoops, type RetryDeps, retryDelayMs } from './read-loops.ts';
import {
  type Snapshot,
  type Source,
  type SourceListener,
  type SourceSubscription,
  type SourceTiming,
  Subscriptions,
  type Subtree,
} from './source.ts';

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
  const running = new Set<ReadLoops>();

  function subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    const loop = new ReadLoops(clock);
    let reached = 0;
    let last: Snapshot | undefined;
    const subscription = subscriptions.start(async (signal) => {
      const reader: Reader<Snapshot> = {
        read: () => withDeadline(clock, readTimeoutMs, signal, (deadline) => source.load(subtrees, deadline)),
        describe: () => `${source.name}, read every ${intervalMs / 1000} s`,
        deliver: (snapshot) => {
          reached = snapshot.revision;
          if (last === undefined || !isSamePosition(last, snapshot)) listener.snapshot(snapshot);
          last = snapshot;
        },
        untilDue: (_result, idle) => sleep(clock, intervalMs, idle),
        retryDelayMs: (failures) => Math.min(intervalMs, retryDelayMs(random, failures, timing)),
      };
      // The loop begins at once, so that no request can miss it.
      running.add(loop);
      const polling = loop.run(reader, listener, signal).finally(() => running.delete(loop));
      await (source.whileReading?.(subtrees, () => polling) ?? polling);
    });
    return {
      ...subscription,
      catchUp: async (revision, signal) => {
        while (reached < revision && running.has(loop) && !signal.aborted) await loop.request(signal);
      },
    };
  }

  return {
    name: source.name,
    detectRestores: (restoreDeps) => source.detectRestores?.(restoreDeps),
    checkLastLoad: async (restoreDeps, signal) => await source.checkLastLoad?.(restoreDeps, signal),
    history: source.history,
    load: (subtrees, signal) => source.load(subtrees, signal),
    subscribe,
    refresh: async (signal) => {
      // Each request listens to the signal.
      setMaxListeners(0, signal);
      await Promise.all([...running].map((loop) => loop.request(signal)));
      return true;
    },
    close: () => subscriptions.close().then(() => source.close()),
  };
}

function isSamePosition(a: Snapshot, b: Snapshot): boolean {
  return a.origin === b.origin && a.revision === b.revision && a.restoredAt === b.restoredAt;
}
