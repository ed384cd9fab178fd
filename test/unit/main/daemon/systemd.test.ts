import { expect, test } from 'vitest';
import { readConfig } from '../../../../src/config/config.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { connectToSystemd, withStateDirectory } from '../../../../src/main/daemon/systemd.ts';
import { ManualClock } from '../../../support/clocks.ts';

test.each([
  ['60000000', 0, 60_000],
  ['60000000', 10_000, 20_000],
  ['60000000', 45_000, 60_000],
  [undefined, 10_000, undefined],
])(
  'a watchdog of %s µs, --watchdog-interval %i ms: a keep-alive within half of %s ms',
  (time, interval, watchdogMs) => {
    const env = { NOTIFY_SOCKET: '/run/none', ...(time === undefined ? {} : { WATCHDOG_USEC: time }) };
    const notify = connectToSystemd(env, new ManualClock(), silentLog, interval);
    expect(notify.watchdogMs).toBe(watchdogMs);
    // Child processes can't notify systemd in the daemon's name.
    expect(env).toEqual({});
  },
);

function flagsUnderSystemd(argv: readonly string[], STATE_DIRECTORY = '/var/lib/confetd:/var/lib/b') {
  const config = readConfig(argv, {});
  if (config === undefined) throw new Error('help was not requested');
  return withStateDirectory(config, { STATE_DIRECTORY }).flags;
}

test('under systemd the data is in the state directory', () => {
  expect(flagsUnderSystemd([])['data-dir']).toBe('/var/lib/confetd/default.etcd');
  expect(flagsUnderSystemd(['--name', 'a'])['data-dir']).toBe('/var/lib/confetd/a.etcd');
});

test('a daemon without a member keeps the state of its files in the state directory', () => {
  expect(flagsUnderSystemd(['--backend', 'env'])['state-dir']).toBe('/var/lib/confetd/render');
});

test('nothing changes without systemd, with --data-dir, or without a member', () => {
  expect(flagsUnderSystemd([], '')['data-dir']).toBe('');
  expect(flagsUnderSystemd(['--data-dir', '/d'])['data-dir']).toBe('/d');
  expect(flagsUnderSystemd(['--backend', 'env'])['data-dir']).toBe('');
});
