import { expect, test } from 'vitest';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { toFatalError } from '../../../../src/store/member/halt.ts';
import { BackendFullError } from '../../../../src/store/mvcc/backend/backend.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { SimHost } from '../../../sim/host.ts';

test('a disk error at any step of the start is reported as one', async () => {
  let failed = 0;
  for (let step = 1; ; step++) {
    const clock = new VirtualClock();
    const host = new SimHost(clock, step);
    host.disk.failWhen(({ number }) => (number === step ? 'EIO' : undefined));
    const started = host.start().then(
      () => undefined,
      (error: unknown) => error,
    );
    const error = await clock.until(started);
    if (host.disk.steps < step) break;
    if (error === undefined) continue;
    failed++;
    expect(error).toBeInstanceOf(ConfetdError);
    expect((error as ConfetdError).code, `step ${step}`).toBe('disk');
  }
  expect(failed).toBeGreaterThan(20);
});

test('a full backend is a disk error, and an unexpected exception is an internal error', () => {
  expect(toFatalError(new BackendFullError('no room')).code).toBe('disk');
  expect(toFatalError(new Error('oops')).code).toBe('internal');
});

test('a directory that the account may not write to is not blamed on the disk', () => {
  const denied = Object.assign(new Error("EACCES: permission denied, mkdir '/data/member.tmp'"), {
    code: 'EACCES',
  });
  expect(toFatalError(denied).message).toMatch(/member.tmp': give the data directory to the account/);
});
