import { askHost, OTHER_ZONE, PROBE, WRITE_OTHER_ZONE, zone, zoneTrials } from '../dns.js';
import type { Trials } from '../types.js';

const list = (...names: readonly string[]) =>
  `zone:\n${names.map((name) => `  - domain: ${name}.test\n    storage: /etc/knot\n`).join('')}`;
const main = (listen: string) => `server:
  rundir: /run/knot
  user: knot:knot
  listen: [ ${listen} ]
log:
  - target: syslog
    any: info
template:
  - id: default
    storage: /var/lib/knot
  - id: signed
    storage: /etc/knot
    dnssec-signing: on
    zonefile-sync: -1
    zonefile-load: difference
zone:
  - domain: other.test
    file: ${OTHER_ZONE}
  - domain: signed.test
    template: signed
include: /etc/knot/zones.conf
`;
const file = (name: string, content: string | null) => ({ dest: `/etc/knot/${name}.test.zone`, content });

export default (): Trials => ({
  recipe: 'knot',
  unit: 'knot.service',
  version: "knotd --version | sed -n 's/.*Knot DNS[^0-9]*/Knot DNS /p'",
  probe: PROBE,
  setup: WRITE_OTHER_ZONE,
  files: {
    main: { dest: '/etc/knot/knot.conf', content: main('127.0.0.1@53') },
    zones: { dest: '/etc/knot/zones.conf', content: list('a') },
    a: file('a', zone(2, 1)),
    b: file('b', null),
    secret: { ...file('secret', zone(1, 1)), mode: '0600' },
    signed: file('signed', zone(1, 1)),
  },
  ask: [
    ...['a', 'b', 'signed'].map((name) => askHost(`www.${name}.test`)),
    askHost('www.other.test', '127.0.0.2'),
  ].join('\n'),
  serves: '1 - 1 -',
  trials: [
    ...zoneTrials(list, (answers) => `${answers} 1 -`),
    { kind: 'role', name: 'a signed zone', change: { signed: zone(10, 2) }, serves: '5 - 2 -' },
    {
      kind: 'bad',
      name: 'a signed zone with a lower serial',
      change: { signed: zone(5, 3) },
      says: /must be higher than/,
    },
    {
      kind: 'restart',
      name: 'an address to listen on',
      change: { main: main('127.0.0.1@53, 127.0.0.2@53') },
      serves: '5 - 2 1',
    },
    {
      kind: 'restart',
      name: 'an address less, with allow_restart',
      allowRestart: true,
      change: { main: main('127.0.0.1@53') },
      serves: '5 - 2 -',
    },
  ],
});
