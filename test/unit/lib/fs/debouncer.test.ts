import { expect, test, vi } from 'vitest';
import { Debouncer, QUIET_PERIOD_MS } from '../../../../src/lib/fs/debouncer.ts';
import { ManualClock } from '../../../support/clocks.ts';

function burst(durationMs: number) {
  const clock = new ManualClock();
  const callback = vi.fn<() => void>();
  const debouncer = new Debouncer(clock, callback);
  for (let ms = 0; ms < durationMs; ms += 100) {
    debouncer.notify();
    clock.advance(100);
  }
  return { clock, callback, debouncer };
}

test('a burst causes one call, after its end', () => {
  const { clock, callback } = burst(1_000);
  expect(callback).not.toHaveBeenCalled();
  clock.advance(QUIET_PERIOD_MS);
  expect(callback).toHaveBeenCalledTimes(1);
});

test('continuous changes cause a call every five seconds', () => {
  expect(burst(11_000).callback).toHaveBeenCalledTimes(2);
});

test('a pending call can be cancelled', () => {
  const { clock, debouncer } = burst(100);
  debouncer.cancel();
  expect(clock.timers).toBe(0);
});
