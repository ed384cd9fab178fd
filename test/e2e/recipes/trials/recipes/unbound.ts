import { askHost, OTHER_ZONE, PROBE, UNHEALTHY, WRITE_OTHER_ZONE, zone } from '../dns.ts';
import type { Trials } from '../types.ts';

const host = (name: string, number: number) => `  local-data: "www.${name}.test. A 10.0.0.${number}"\n`;
const main = (
  lines: string,
  rpz = '  rpz-action-override: disabled\n',
) => `include-toplevel: "/etc/unbound/unbound.conf.d/*.conf"
auth-zone:
  name: z.example
  zonefile: /etc/unbound/z.example.zone
auth-zone:
  name: copy.example
  primary: 127.0.0.1@5300
  zonefile: /var/lib/unbound/copy.example.zone
auth-zone:
  name: other.example
  zonefile: ${OTHER_ZONE}
  for-downstream: no
rpz:
  name: first.rpz
  zonefile: /etc/unbound/rpz.zone
${rpz}server:
  module-config: "respip validator iterator"
  domain-insecure: example
  interface: 127.0.0.1
${lines}`;
const SECOND_ADDRESS = '  interface: 127.0.0.2\n';
const POLICY = `${zone(1)}www.other.example A 10.0.0.2\n`;
const SECOND_POLICY = `rpz:
  name: second.rpz
  zonefile: /etc/unbound/rpz.zone
  rpz-action-override: nxdomain
`;

/** Has Unbound transfer copy.example from an NSD that runs only meanwhile. */
const TRANSFER = `cat >/etc/nsd/nsd.conf <<'END'
server:
  ip-address: 127.0.0.1@5300
zone:
  name: copy.example
  zonefile: ${OTHER_ZONE}
  provide-xfr: 127.0.0.1 NOKEY
END
systemctl start nsd
timeout 60 sh -c 'until [ -s /var/lib/unbound/copy.example.zone ]; do
  unbound-control auth_zone_transfer copy.example; sleep 1
done'
systemctl stop nsd`;

export default (): Trials => ({
  recipe: 'unbound',
  unit: 'unbound.service',
  version: "unbound -V | sed -n 's/^Version/Unbound/p'",
  probe: PROBE,
  setup: `${WRITE_OTHER_ZONE}\ncat >/etc/unbound/rpz.zone <<'END'\n${POLICY}END`,
  files: {
    main: { dest: '/etc/unbound/unbound.conf', content: main(host('a', 1)) },
    part: { dest: '/etc/unbound/unbound.conf.d/part.conf', content: null },
    secret: { dest: '/etc/unbound/unbound.conf.d/secret.conf', content: null, mode: '0600' },
    zone: { dest: '/etc/unbound/z.example.zone', content: zone(1, 1) },
  },
  ask: [
    ...['a.test', 'b.test', 'z.example'].map((name) => askHost(`www.${name}`)),
    askHost('www.a.test', '127.0.0.2'),
    askHost('www.other.example'),
  ].join('\n'),
  serves: '1 - 1 - 1',
  // The directory also has the trust anchor.
  data: { fill: TRANSFER, directories: ['/var/lib/unbound'] },
  trials: [
    { kind: 'add', name: 'a host', change: { main: main(host('a', 1) + host('b', 1)) }, serves: '1 1 1 - 1' },
    {
      kind: 'change',
      name: 'a host',
      change: { main: main(host('a', 2) + host('b', 1)) },
      serves: '2 1 1 - 1',
    },
    { kind: 'remove', name: 'a host', change: { main: main(host('a', 2)) }, serves: '2 - 1 - 1' },
    {
      kind: 'add',
      name: 'a file in unbound.conf.d',
      change: { part: `server:\n${host('b', 2)}` },
      serves: '2 2 1 - 1',
    },
    {
      kind: 'bad',
      name: 'an unknown keyword in unbound.conf.d',
      change: { part: 'bogus: yes\n' },
      says: /bogus/,
    },
    { kind: 'remove', name: 'a file in unbound.conf.d', change: { part: null }, serves: '2 - 1 - 1' },
    {
      kind: 'role',
      name: 'an auth-zone with the same serial',
      change: { zone: zone(1, 2) },
      serves: '2 - 2 - 1',
    },
    {
      kind: 'bad',
      name: 'an invalid address in an auth-zone',
      change: { zone: zone(2, 999) },
      outcome: { bookworm: 'refused', trixie: 'rolled back', sid: 'rolled back' },
    },
    { kind: 'bad', name: 'an invalid address', change: { main: main(host('a', 999)) } },
    {
      kind: 'bad',
      name: 'a file that only root may read',
      change: { secret: `server:\n${host('b', 3)}` },
      says: /Permission denied/,
    },
    { kind: 'rollback', name: 'a host that fails the probe', change: { main: main(host('a', UNHEALTHY)) } },
    {
      kind: 'restart',
      name: 'an address to listen on',
      change: { main: main(host('a', 2) + SECOND_ADDRESS) },
      serves: '2 - 2 2 1',
    },
    {
      kind: 'restart',
      name: 'an address less, with allow_restart',
      allowRestart: true,
      change: { main: main(host('a', 2)) },
      serves: '2 - 2 - 1',
    },
    {
      kind: 'restart',
      name: 'an option of a policy zone, with allow_restart',
      allowRestart: true,
      change: { main: main(host('a', 2), '') },
      serves: '2 - 2 - 2',
    },
    {
      kind: 'restart',
      name: 'a second policy zone, which a reload puts before the first',
      change: { main: main(host('a', 2), SECOND_POLICY) },
    },
  ],
});
