import { askHost, PROBE, UNHEALTHY } from '../dns.ts';
import type { Trials } from '../types.ts';

const host = (name: string, number: number) => `host-record=www.${name}.test,10.0.0.${number}\n`;
const main = (lines: string) => `no-resolv\ndhcp-range=10.0.0.100,10.0.0.150\n${lines}`;
const outcome = 'restarted';

export default (): Trials => ({
  recipe: 'dnsmasq',
  unit: 'dnsmasq.service',
  version: 'dnsmasq --version | awk \'NR == 1 { print "dnsmasq", $3 }\'',
  probe: PROBE,
  files: {
    main: { dest: '/etc/dnsmasq.conf', content: main(host('a', 1)) },
    part: { dest: '/etc/dnsmasq.d/part', content: null },
  },
  ask: `${askHost('www.a.test')}\n${askHost('www.b.test')}`,
  serves: '1 -',
  // The host has no DHCP client, so dnsmasq reads the lease from its file.
  data: {
    fill: `systemctl stop dnsmasq
      echo '0 02:00:00:00:00:01 10.0.0.100 client *' >/var/lib/misc/dnsmasq.leases
      systemctl start dnsmasq
      test "$(${askHost('client')})" = 100`,
    directories: ['/var/lib/misc'],
  },
  trials: [
    {
      kind: 'add',
      name: 'a host',
      change: { main: main(host('a', 1) + host('b', 1)) },
      serves: '1 1',
      outcome,
    },
    {
      kind: 'change',
      name: 'a host',
      change: { main: main(host('a', 2) + host('b', 1)) },
      serves: '2 1',
      outcome,
    },
    { kind: 'remove', name: 'a host', change: { main: main(host('a', 2)) }, serves: '2 -', outcome },
    {
      kind: 'role',
      name: 'a file in dnsmasq.d',
      change: { part: `${host('b', 2)}dhcp-leasefile=/tmp/a\n` },
      serves: '2 2',
      outcome,
    },
    { kind: 'bad', name: 'an unknown option in dnsmasq.d', change: { part: 'bogus\n' }, says: /bad option/ },
    {
      kind: 'bad',
      name: 'an option that a file in dnsmasq.d has too',
      change: { main: main(`${host('a', 2)}dhcp-leasefile=/tmp/b\n`) },
      says: /repeated/,
    },
    { kind: 'remove', name: 'a file in dnsmasq.d', change: { part: null }, serves: '2 -', outcome },
    { kind: 'bad', name: 'an unknown option', change: { main: 'bogus\n' }, says: /bad option/ },
    {
      kind: 'rollback',
      name: "an interface that doesn't exist",
      change: { main: main(`${host('a', 3)}bind-interfaces\ninterface=missing0\n`) },
    },
    { kind: 'rollback', name: 'a host that fails the probe', change: { main: main(host('a', UNHEALTHY)) } },
  ],
});
