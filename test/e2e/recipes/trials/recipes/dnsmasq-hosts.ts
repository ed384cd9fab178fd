import { askHost, PROBE, UNHEALTHY } from '../dns.ts';
import type { Trials } from '../types.ts';

const host = (name: string, number: number) => `10.0.0.${number} www.${name}.test\n`;

export default (): Trials => ({
  recipe: 'dnsmasq-hosts',
  unit: 'dnsmasq.service',
  version: 'dnsmasq --version | awk \'NR == 1 { print "dnsmasq", $3 }\'',
  probe: PROBE,
  setup: "printf '%s\\n' no-resolv hostsdir=/etc/hosts.d addn-hosts=/etc/hosts.more >/etc/dnsmasq.conf",
  files: {
    first: { dest: '/etc/hosts.d/first', content: host('a', 1) },
    second: { dest: '/etc/hosts.d/second', content: null },
    secret: { dest: '/etc/hosts.d/secret', content: null, mode: '0600' },
    more: { dest: '/etc/hosts.more', content: host('c', 1) },
    unused: { dest: '/etc/hosts.unused/file', content: null },
  },
  ask: ['a', 'b', 'c'].map((name) => askHost(`www.${name}.test`)).join('\n'),
  serves: '1 - 1',
  trials: [
    { kind: 'change', name: 'an address', change: { first: host('a', 2) }, serves: '2 - 1' },
    { kind: 'add', name: 'a host', change: { first: host('a', 2) + host('b', 1) }, serves: '2 1 1' },
    { kind: 'add', name: 'a second file with the same host', change: { second: host('b', 1) } },
    { kind: 'remove', name: 'that host from the first file', change: { first: host('a', 2) } },
    {
      kind: 'change',
      name: 'two hosts that swap their files',
      change: { first: host('b', 1), second: host('a', 2) },
    },
    { kind: 'remove', name: 'a file', change: { second: null }, serves: '- 1 1' },
    { kind: 'remove', name: 'a host', change: { first: host('a', 3) }, serves: '3 - 1' },
    { kind: 'role', name: 'a file of addn-hosts', change: { more: host('c', 2) }, serves: '3 - 2' },
    {
      kind: 'bad',
      name: 'a file that only root may read',
      change: { secret: host('b', 2) },
      says: /Permission denied/,
    },
    { kind: 'bad', name: 'an invalid address', change: { first: host('a', 999) }, says: /10\.0\.0\.999/ },
    {
      kind: 'rollback',
      name: 'a host of addn-hosts that fails the probe',
      change: { more: host('a', UNHEALTHY) },
    },
    {
      kind: 'add',
      name: "a file that dnsmasq doesn't read",
      change: { unused: host('b', 3) },
      outcome: 'unverified',
    },
  ],
});
