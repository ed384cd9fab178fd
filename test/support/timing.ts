import { expect } from 'vitest';

/**
 * Limits a duration that was measured in real time. A busy machine can exceed any limit, so it applies only with
 * TEST_TIMING=1. .ci/parts/timing sets that, and runs the files that call this function one at a time.
 */
export function expectFasterThan(limitMs: number, elapsedMs: number, message?: string): void {
  if (process.env.TEST_TIMING === '1') expect(elapsedMs, message).toBeLessThan(limitMs);
}
