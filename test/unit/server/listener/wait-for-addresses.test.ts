import { expect, test } from 'vitest';
import { type Config, readConfig } from '../../../../src/config/config.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { listenAddresses } from '../../../../src/main/daemon/listeners.ts';
import { probeAddress, waitForAddresses } from '../../../../src/server/listener/wait-for-addresses.ts';
import { VirtualClock } from '../../../sim/clock.ts';

/** Waits for a peer address that fails with `code` until `readyMs`. */
function waiting(code: string, readyMs: number) {
  const clock = new VirtualClock();
  const stop = new AbortController();
  const warnings: string[] = [];
  const log = { ...silentLog, warn: (_fields: object, line: string) => void warnings.push(line) };
  const probe = async () => (clock.monotonicMs() < readyMs ? code : undefined);
  const wanted = [{ flag: '--listen-peer-urls', host: 'a.example', port: 2380 }];
  const done = () => clock.until(waitForAddresses(wanted, { clock, log, probe }, stop.signal));
  return { clock, stop, warnings, done };
}

test.each(['EADDRNOTAVAIL', 'ENOTFOUND', 'EAI_AGAIN'])('%s is retried, with one warning', async (code) => {
  const { clock, warnings, done } = waiting(code, 20_000);
  await done();
  expect(clock.monotonicMs()).toBe(20_000);
  expect(warnings).toEqual([expect.stringMatching(/a\.example:2380.*waiting.*correct --listen-peer-urls/)]);
});

test('an address that never appears causes an error after which systemd restarts the daemon', async () => {
  await expect(waiting('EADDRNOTAVAIL', Number.POSITIVE_INFINITY).done()).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('no network interface has this address, even after 120 s') as string,
  });
});

test('a signal aborts the wait', async () => {
  const { clock, stop, done } = waiting('EADDRNOTAVAIL', Number.POSITIVE_INFINITY);
  clock.schedule(700, () => stop.abort());
  await done();
  expect(clock.monotonicMs()).toBe(700);
});

test('other errors are left to the listener', async () => {
  const { clock, warnings, done } = waiting('EINVAL', Number.POSITIVE_INFINITY);
  await done();
  expect([clock.monotonicMs(), warnings]).toEqual([0, []]);
});

test('the probe distinguishes local from foreign addresses', async () => {
  expect(await probeAddress('127.0.0.1')).toBeUndefined();
  expect(await probeAddress('192.0.2.1')).toBe('EADDRNOTAVAIL');
});

test('all listeners count, and only those that are opened', async () => {
  const argv = [
    ...['--listen-peer-urls=http://peer:1', '--metrics-addr=old:1', '--listen-metrics-urls=http://new:1'],
    ...['--listen-client-urls=http://client:1', '--advertise-client-urls=http://other:1'],
  ];
  const hosts = async (given: string[], isProxy = false) =>
    listenAddresses(readConfig(given, {}) as Config, isProxy).map(({ host }) => host);
  expect(await hosts(argv)).toEqual(['peer', 'client', 'old', 'new']);
  expect(await hosts(argv, true)).toEqual(['client', 'old', 'new']);
  expect(await hosts([...argv, '--backend=env'])).toEqual(['client', 'old', 'new']);
  expect(await hosts(['--backend=env'])).toEqual([]);
});
