import { expect, test } from 'vitest';
import { readConfig } from '../../../src/config/config.ts';
import { DAEMON_FLAGS } from '../../../src/config/flags.ts';
import { commandWithOtherPorts } from '../../../src/config/other-ports.ts';
import { parseFlags } from '../../../src/lib/flags/parse.ts';
import { resolveSettings } from '../../../src/lib/flags/settings.ts';

function suggest(argv: string[]): string {
  const { values } = resolveSettings(DAEMON_FLAGS, parseFlags(DAEMON_FLAGS, argv));
  return commandWithOtherPorts(argv, { ...values, layers: [] });
}

test('all ports get the same offset, and the other arguments are kept', () => {
  expect(suggest(['--confdir', '.', '--name=a'])).toBe(
    'confetd --confdir . --name=a --listen-client-urls=http://localhost:12379 --advertise-client-urls=http://localhost:12379 --listen-peer-urls=http://localhost:12380',
  );
});

test('given URLs are replaced, with or without an equals sign', () => {
  const argv = [
    '-listen-client-urls',
    'http://a:1,http://b:2',
    '--advertise-client-urls=http://a:1',
    '-noop',
  ];
  expect(suggest(argv)).toBe(
    'confetd -noop --listen-client-urls=http://a:10001,http://b:10002 --advertise-client-urls=http://a:10001 --listen-peer-urls=http://localhost:12380',
  );
});

test('a port near the end of the range moves down', () => {
  expect(suggest(['--listen-peer-urls=http://h:60000'])).toContain('--listen-peer-urls=http://h:50000');
});

test('the names of the flags in etcd 0.4 are replaced too', () => {
  const argv = ['-addr', 'a:1', '-bind-addr=a:1', '-peer-addr', 'a:2', '-peer-bind-addr', 'a:2'];
  const flags = readConfig(argv, {})?.flags;
  expect(flags && commandWithOtherPorts(argv, flags)).toBe(
    'confetd -peer-addr a:2 --listen-client-urls=http://a:10001 --advertise-client-urls=http://a:10001 --listen-peer-urls=http://a:10002',
  );
});
