import { expect, test } from 'vitest';
import { withServiceGrace } from '../../../../src/fleet/requests/ephemeral.ts';
import type { FleetAnswer } from '../../../../src/fleet/requests/records.ts';
import { SimulatedHost } from '../../services/simulated-host.ts';

const messages = (state: 'failed' | 'warning', code: string) => [
  { dest: '/x', state, reason: { code, message: '' } },
];
const failed = (code: string): FleetAnswer<'wait'> => ({
  state: 'failed',
  problems: messages('failed', code),
});
const warned = (code: string): FleetAnswer<'wait'> => ({
  state: 'up_to_date',
  warnings: messages('warning', code),
});

test.each([
  ['a crash', false, 10_000, failed('ServiceCrashed')],
  ['a crash', true, 10_000, failed('ServiceCrashed')],
  ['a stop', true, 10_000, warned('NotRunning')],
  ['a stop', false, 0, warned('NotRunning')],
  ['the crash of an unrelated service', false, 0, warned('ServiceCrashed')],
  ['a failed check', true, 0, failed('CheckFailed')],
])('an ephemeral host reports %s (strict: %s) after %i ms', async (_what, strict, delayMs, answer) => {
  const host = new SimulatedHost();
  const handler = withServiceGrace<'wait'>(async () => answer, host.clock);
  const startMs = host.clock.monotonicMs();
  const answered = handler({ hosts: '', strict }, 1, new AbortController().signal, async () => {});
  expect([await host.finish(answered), host.clock.monotonicMs() - startMs]).toEqual([answer, delayMs]);
});
