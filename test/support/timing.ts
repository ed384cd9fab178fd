import { expect } from 'vitest';

/**
 * Limits a duration that was measured in real time. A busy machine can exceed any limit, so it applies only with
 * TEST_TIMING=1. .ci/parts/timing sets that, and runs the files that are named `*.timed.*` one at a time.
 */
export function expectFasterThan(limitMs: number, elapsedMs: number, message?: string): void {
  expect(expect.getState().testPath, 'no run would apply the limit').toContain('.timed.');
  if (process.env.TEST_TIMING === '1') expect(elapsedMs, message).toBeLessThan(limitMs);
}
