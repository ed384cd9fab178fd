// The cases that need privileges, or an HAProxy with QUIC. test/e2e/services/shared-addresses.test.ts has the others.

import { expect, test } from 'vitest';
import { parseDocument } from '../../../../../../src/services/drivers/haproxy/configuration/document.ts';
import { findSharedAddresses } from '../../../../../../src/services/drivers/haproxy/configuration/shared-addresses.ts';

function isRefused(first: string, second: string, isAssumed = false): boolean {
  const after = Buffer.from(`frontend a\n bind ${first}\nfrontend b\n bind ${second}\n`);
  const parsing = parseDocument(after);
  let step = parsing.next();
  while (!step.done) step = parsing.next();
  const change = { dest: '/a.cfg', role: undefined, allowsRestart: false, before: undefined, after };
  const file = { path: '/a.cfg', name: '/a.cfg', document: step.value, change, isAssumed };
  return findSharedAddresses([], [file], (name) => ({ PORT: '80' })[name], undefined).has('/a.cfg');
}

test.each([
  [':443', 'quic4@:443', false],
  ['quic4@:443', 'quic4@*:443', true],
  [':80', 'mptcp@:80', true],
  [':80', ':::80', false],
  [':80', '":$PORT"', true],
  ['":$UNKNOWN"', '":$UNKNOWN"', false],
  ['10.0.0.1:80', '::ffff:10.0.0.1:80', true],
  ['lb.test:80', 'LB.test:80', true],
  ['ipv4@lb.test:80', 'ipv6@lb.test:80', false],
  [':80 interface eth0', ':80 interface eth1', false],
  [':80 interface eth0', ':80', false],
  [':80 namespace one', ':80 namespace two', false],
  [':80 namespace one interface lo', ':80 interface lo namespace one', true],
  ['/run/a.sock', 'unix@/run//a.sock', true],
  ['/run/a.sock', '/run/b.sock', false],
])('two proxies with %s and %s share an address: %s', (first, second, expected) => {
  expect(isRefused(first, second)).toBe(expected);
});

test('a file that HAProxy may not read opens no socket for certain', () => {
  expect(isRefused(':80', ':80', true)).toBe(false);
});
