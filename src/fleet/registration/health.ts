import { type Clock, sleep } from '../../lib/io/index.ts';

/** Checks the service once. Resolves with undefined if it is healthy, and otherwise with an error message. */
export type HealthCheck = () => Promise<string | undefined>;

/** Number of failed checks in a row after which a service is considered unhealthy. */
const FAILURE_THRESHOLD = 3;
/** Maximum interval after a failed check, so that both the removal and the recovery are prompt. */
const INTERVAL_AFTER_FAILURE_MS = 1_000;

interface HealthOptions {
  readonly check: HealthCheck;
  readonly intervalMs: number;
  readonly clock: Clock;
  /** Called when the health changes: with undefined if the service is healthy, and otherwise with the error. */
  readonly onChange: (error: string | undefined) => void;
}

/**
 * Checks a service until the signal aborts. One success makes it healthy; FAILURE_THRESHOLD failures make it unhealthy.
 */
export async function watchHealth(options: HealthOptions, signal: AbortSignal): Promise<void> {
  const { check, intervalMs, clock, onChange } = options;
  let lastReported: string | undefined = '';
  for (let failures = 0; !signal.aborted;) {
    const startMs = clock.monotonicMs();
    const error = await check();
    if (signal.aborted) return;
    failures = error === undefined ? 0 : failures + 1;
    if (error !== lastReported && (error === undefined || failures >= FAILURE_THRESHOLD)) {
      lastReported = error;
      onChange(error);
    }
    const delayMs = failures === 0 ? intervalMs : Math.min(intervalMs, INTERVAL_AFTER_FAILURE_MS);
    await sleep(clock, Math.max(0, startMs + delayMs - clock.monotonicMs()), signal);
  }
}
