import type { CliDeps } from '../../cli/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import { isHandled, raise } from '../../lib/linux/index.ts';

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;
/** How long interrupted tasks may delay the end of the process. */
const CLEANUP_MS = 1_000;

/** Implements `CliDeps.interruptible`, with signal listeners that exist only while a task runs. */
export function interruptible(clock: Clock): CliDeps['interruptible'] {
  const running = new Set<AbortController>();
  let received: NodeJS.Signals | undefined;
  const finish = (): void => {
    for (const signal of SIGNALS) process.off(signal, onSignal);
    if (received !== undefined) raise(received);
  };
  const interrupt = (signal: NodeJS.Signals): void => {
    if (isHandled(signal, onSignal)) return;
    received = signal;
    for (const abort of running) abort.abort();
    clock.schedule(CLEANUP_MS, finish);
  };
  // The listener that only clears the status line has removed itself by the time of the microtask.
  const onSignal = (signal: NodeJS.Signals): void => queueMicrotask(() => interrupt(signal));

  return async (task) => {
    if (running.size === 0) for (const signal of SIGNALS) process.on(signal, onSignal);
    const abort = new AbortController();
    running.add(abort);
    try {
      return await task(abort.signal);
    } finally {
      running.delete(abort);
      if (running.size === 0) finish();
    }
  };
}
