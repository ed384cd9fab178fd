import { afterAll, beforeAll, vi } from 'vitest';

/**
 * Stops `Date` during the tests of the calling file, so that texts such as "12s ago" don't depend on the machine's load.
 * Timers run as usual. Returns the time in milliseconds since the epoch.
 */
export function freezeDate(): number {
  const nowMs = Date.now();
  beforeAll(() => void vi.setSystemTime(nowMs));
  afterAll(() => void vi.useRealTimers());
  return nowMs;
}
