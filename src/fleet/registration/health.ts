import { type Clock, sleep } from '../../lib/io/index.js';
import type { HealthCheck } from './types.js';

/** Number of failed checks in a row after which a service is considered unhealthy. */
const FAILED_CHECKS = 3;
/** Maximum time between checks after a failed one, so that a service is soon removed, and soon back. */
const FAILED_INTERVAL_MS = 1_000;

export interface HealthOptions {
  readonly check: HealthCheck;
  readonly intervalMs: number;
  readonly clock: Clock;
  /** Called with undefined when the service is well, and otherwise with what is wrong; only when that has changed. */
  readonly onChange: (fault: string | undefined) => void;
}

/** Checks a service until the signal aborts. One success makes it healthy, and only several failures unhealthy. */
export async function watchHealth(options: HealthOptions, signal: AbortSignal): Promise<void> {
  const { check, intervalMs, clock, onChange } = options;
  let told: string | undefined = '';
  for (let failures = 0; !signal.aborted; ) {
    const startMs = clock.monotonicMs();
    const fault = await check();
    if (signal.aborted) return;
    failures = fault === undefined ? 0 : failures + 1;
    if (fault !== told && (fault === undefined || failures >= FAILED_CHECKS)) {
      told = fault;
      onChange(fault);
    }
    const restMs = failures === 0 ? intervalMs : Math.min(intervalMs, FAILED_INTERVAL_MS);
    await sleep(clock, Math.max(0, startMs + restMs - clock.monotonicMs()), signal);
  }
}
