import { describe, expect, test } from 'vitest';
import type { Reload } from '../../../../src/render/model/reload.ts';
import { Pacing } from '../../../../src/render/reconcile/pacing.ts';
import type { ServiceResult } from '../../../../src/services/types.ts';
import { ManualClock } from '../../../support/clocks.ts';
import { change, SETTINGS } from './rules/fixtures.ts';

const RESULTS = {
  accepted: { status: 'active' },
  rejected: { status: 'rejected' },
  failed: { status: 'rejected', exit: { type: 'exited', code: 1 } },
} as const satisfies Record<string, Partial<ServiceResult>>;

function setup() {
  const clock = new ManualClock();
  // Delays with jitter take their full length.
  const pacing = new Pacing(clock, { float: () => 1 });
  const reload = (result: keyof typeof RESULTS): Reload => ({
    reloader: 'web',
    isService: result !== 'failed',
    dests: [],
    purpose: 'change',
    result: { ...RESULTS[result], notified: true, reason: '', output: '', steps: [] },
    isRuntimeUpdate: false,
    isInterrupted: false,
    beganAtMs: clock.monotonicMs(),
    at: 0,
    durationMs: 0,
  });
  return { clock, pacing, reload, delayMs: () => pacing.reloadAtMs - clock.monotonicMs() };
}

describe('the reload of files that stay in place', () => {
  test.each<[keyof typeof RESULTS, readonly number[]]>([
    ['failed', [1_000, 2_000, 4_000]],
    ['rejected', [60_000, 120_000, 240_000]],
  ])('is repeated with a backoff, and not earlier, after it has %s', (result, expected) => {
    const { clock, pacing, reload, delayMs } = setup();
    for (const expectedMs of expected) {
      pacing.onReloaded([], reload(result));
      pacing.onEnded();
      expect([delayMs(), pacing.mayReload(SETTINGS)]).toEqual([expectedMs, false]);
      clock.advance(expectedMs);
      expect(pacing.mayReload(SETTINGS)).toBe(true);
    }
  });

  test('keeps backing off while the restored files fail too, however many changes are rolled back', () => {
    const { pacing, reload, delayMs } = setup();
    const delays = [1, 2, 3].map(() => {
      pacing.onReloaded([change('a')], reload('failed'));
      pacing.onReloaded([], reload('failed'));
      return delayMs();
    });
    expect(delays).toEqual([1_000, 2_000, 4_000]);
  });

  test('has no backoff after a success', () => {
    const { pacing, reload } = setup();
    pacing.onReloaded([], reload('rejected'));
    pacing.onReloaded([change('a')], reload('accepted'));
    pacing.onEnded();
    expect(pacing.mayReload(SETTINGS)).toBe(true);
  });
});
