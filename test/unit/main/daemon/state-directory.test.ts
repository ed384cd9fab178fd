import { expect, test } from 'vitest';
import { withStateDirectory } from '../../../../src/main/daemon/systemd.js';
import { readConfig } from '../../../../src/main/flags/config.js';

function flagsOf(argv: readonly string[], STATE_DIRECTORY = '/var/lib/confetd:/var/lib/b') {
  const config = readConfig(argv, {});
  if (config === undefined) throw new Error('help was not asked for');
  return withStateDirectory(config, { STATE_DIRECTORY }).flags;
}

test('under systemd the data is in the state directory', () => {
  expect(flagsOf([])['data-dir']).toBe('/var/lib/confetd/default.etcd');
  expect(flagsOf(['--name', 'a'])['data-dir']).toBe('/var/lib/confetd/a.etcd');
});

test('a daemon without a member keeps the state of its files in the state directory', () => {
  expect(flagsOf(['--backend', 'env'])['state-dir']).toBe('/var/lib/confetd/render');
});

test('nothing changes without systemd, with --data-dir, or without a member', () => {
  expect(flagsOf([], '')['data-dir']).toBe('');
  expect(flagsOf(['--data-dir', '/d'])['data-dir']).toBe('/d');
  expect(flagsOf(['--backend', 'env'])['data-dir']).toBe('');
});
