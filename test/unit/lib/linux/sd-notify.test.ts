import { expect, test } from 'vitest';
import type { Log } from '../../../../src/lib/io/log.ts';
import { SdNotify } from '../../../../src/lib/linux/sd-notify.ts';
import { ManualClock } from '../../../support/clocks.ts';

/** `failures` are the error codes of the first attempts to send. */
function notifier(env: Readonly<Record<string, string>>, failures: string[] = []) {
  const warnings: string[] = [];
  const take = (_fields: object, message: string): void => void warnings.push(message);
  const log: Log = { debug: take, info: take, warn: take, error: take };
  const clock = new ManualClock();
  let said = '';
  const send = async (path: string, text: string): Promise<void> => {
    const code = failures.shift();
    if (code !== undefined) throw Object.assign(new Error(code), { code });
    said += `${path} ${text}\n`;
  };
  return { notify: new SdNotify({ env, pid: 42, send, clock, log }), clock, warnings, said: () => said };
}

test('tells systemd when it is ready, how it is, and when it stops', async () => {
  const { notify, said } = notifier({ NOTIFY_SOCKET: '/run/s' });
  await notify.ready('3 files\nin sync');
  await notify.stopping();
  expect(said()).toBe('/run/s READY=1\nSTATUS=3 files; in sync\n/run/s STOPPING=1\n');
});

test('does nothing outside of systemd', async () => {
  const { notify, clock, said } = notifier({ WATCHDOG_USEC: '1000000' });
  await notify.ready('x');
  notify.startWatchdog(() => Promise.resolve(true));
  expect([notify.enabled, notify.watchdogMs, clock.timers]).toEqual([false, undefined, 0]);
  expect(said()).toBe('');
});

test.each([
  [{ WATCHDOG_USEC: '60000000' }, 60_000],
  [{ WATCHDOG_USEC: '60000000', WATCHDOG_PID: '42' }, 60_000],
  [{ WATCHDOG_USEC: '60000000', WATCHDOG_PID: '41' }, undefined],
  [{ WATCHDOG_USEC: 'no' }, undefined],
  [{}, undefined],
])('knows whether the watchdog is meant for it: %j', (env, expected) => {
  expect(notifier({ NOTIFY_SOCKET: '/run/s', ...env }).notify.watchdogMs).toBe(expected);
});

test('feeds the watchdog twice in its time, and not while it is not well', async () => {
  const { notify, clock, said } = notifier({ NOTIFY_SOCKET: '/run/s', WATCHDOG_USEC: '10000000' });
  let looks = 0;
  let well: () => Promise<boolean> = () => Promise.resolve(true);
  notify.startWatchdog(() => {
    looks++;
    return well();
  });
  const look = async (): Promise<void> => {
    clock.advance(5_000);
    while (clock.timers === 0) await new Promise((wake) => setTimeout(wake, 5));
  };
  await look();
  expect(said()).toBe('/run/s WATCHDOG=1\n');
  well = () => Promise.reject(new Error('stuck'));
  await look();
  well = () => Promise.resolve(false);
  await look();
  expect([looks, said()]).toEqual([3, '/run/s WATCHDOG=1\n']);
  notify.close();
  expect(clock.timers).toBe(0);
});

test("says once that systemd can't be told, and goes on", async () => {
  const { notify, warnings } = notifier({ NOTIFY_SOCKET: '/run/s' }, ['ENOENT', 'ENOENT']);
  await notify.ready('x');
  await notify.stopping();
  expect(warnings).toEqual(['the state of this process was not reported to systemd']);
});

test('retries while the queue of systemd is full, and keeps the order', async () => {
  const { notify, clock, said, warnings } = notifier({ NOTIFY_SOCKET: '/run/s' }, ['EAGAIN']);
  const sent = Promise.all([notify.status('a', 'EINVAL'), notify.stopping()]);
  await expect.poll(() => clock.timers).toBe(1);
  clock.advance(100);
  await sent;
  expect([said(), warnings]).toEqual(['/run/s STATUS=a\nERRNO=22\n/run/s STOPPING=1\n', []]);
});
