import { expect, test } from 'vitest';
import {
  canonicalHost,
  canonicalIpv6,
  formatServerAddress,
  isLoopback,
  withBrackets,
  withoutBrackets,
} from '../../../src/lib/address.ts';

test.each([
  ['FD00:0:0:0:0:0:0:07', 'fd00::7', 'fd00::7'],
  ['fe80::1%eth0', 'fe80::1', 'fe80::1'],
  ['::ffff:10.0.0.1', '::ffff:a00:1', '10.0.0.1'],
  ['::10.0.0.1', '::a00:1', '::a00:1'],
])('%s is the IPv6 address %s, and the host %s', (text, address, host) => {
  expect([canonicalIpv6(text), canonicalHost(text)]).toEqual([address, host]);
});

test('only an IPv6 address has brackets, and only one pair', () => {
  const hosts = ['db', '10.0.0.1', '::1', '[::1]'];
  expect(hosts.map(withBrackets)).toEqual(['db', '10.0.0.1', '[::1]', '[::1]']);
  expect(hosts.map(withoutBrackets)).toEqual(['db', '10.0.0.1', '::1', '::1']);
  expect(formatServerAddress({ host: '::1', port: 5 })).toBe('[::1]:5');
});

test('loopback addresses are recognized in both families', () => {
  for (const address of ['127.0.0.1', '127.1.2.3', '::1', '::ffff:127.0.0.1'])
    expect(isLoopback(address), address).toBe(true);
  for (const address of ['0.0.0.0', '::', '10.0.0.1', '192.168.1.2', 'fe80::1', '::ffff:10.0.0.1'])
    expect(isLoopback(address), address).toBe(false);
});
