import { askHost, OTHER_ZONE, PROBE, WRITE_OTHER_ZONE, zone, zoneTrials } from '../dns.ts';
import type { Trials } from '../types.ts';

const list = (...names: readonly string[]) =>
  names.map((name) => `zone:\n  name: ${name}.test\n  include-pattern: primary\n`).join('');
const main = (...addresses: readonly string[]) => `server:
  log-only-syslog: yes
  database: ""
${addresses.map((address) => `  ip-address: ${address}\n`).join('')}
remote-control:
  control-enable: yes
  control-interface: /run/nsd/nsd.ctl
pattern:
  name: primary
  zonefile: "%s.zone"
zone:
  name: other.test
  zonefile: ${OTHER_ZONE}
include: "/etc/nsd/nsd.conf.d/*.conf"
`;
const file = (name: string, content: string | null) => ({ dest: `/etc/nsd/${name}.test.zone`, content });

export default (): Trials => ({
  recipe: 'nsd',
  unit: 'nsd.service',
  version: "nsd -v 2>&1 | sed -n 's/^NSD version/NSD/p'",
  probe: PROBE,
  setup: WRITE_OTHER_ZONE,
  files: {
    main: { dest: '/etc/nsd/nsd.conf', content: main('127.0.0.1') },
    zones: { dest: '/etc/nsd/nsd.conf.d/zones.conf', content: list('a') },
    a: file('a', zone(2, 1)),
    b: file('b', null),
    secret: { ...file('secret', zone(1, 1)), mode: '0600' },
  },
  ask: [askHost('www.a.test'), askHost('www.b.test'), askHost('www.a.test', '127.0.0.2')].join('\n'),
  serves: '1 - -',
  data: {
    // Debian's unit starts NSD as a root that may not write the files of other accounts, such as this list.
    fill: `cp ${OTHER_ZONE} /etc/nsd/added.test.zone
      nsd-control addzone added.test primary
      chmod 666 /var/lib/nsd/zone.list`,
    directories: ['/var/lib/nsd'],
  },
  trials: [
    ...zoneTrials(list, (answers) => `${answers} -`),
    {
      kind: 'restart',
      name: 'an address to listen on',
      change: { main: main('127.0.0.1', '127.0.0.2') },
      serves: '5 - 5',
    },
    {
      kind: 'restart',
      name: 'an address less and a zone, with allow_restart',
      allowRestart: true,
      change: { main: main('127.0.0.1'), a: zone(12, 6) },
      serves: '6 - -',
    },
  ],
});
