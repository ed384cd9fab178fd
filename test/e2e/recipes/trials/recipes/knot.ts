import type { Suite } from '../../../../support/booted-host.ts';
import {
  addRecord,
  askHost,
  OTHER_ZONE,
  PROBE,
  UNHEALTHY,
  WRITE_OTHER_ZONE,
  zone,
  zoneTrials,
} from '../dns.ts';
import type { Trials } from '../types.ts';

const list = (...names: readonly string[]) =>
  `zone:\n${names.map((name) => `  - domain: ${name}.test\n    storage: /etc/knot\n`).join('')}`;
const main = (listen: string, parent = '') => `server:
  rundir: /run/knot
  user: knot:knot
  listen: [ ${listen} ]
log:
  - target: syslog
    any: info
acl:
  - id: updates
    address: 127.0.0.1
    action: update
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
  - domain: updated.test
    acl: updates
    zonefile-sync: -1
  - domain: whole.test
  - domain: difference.test
    zonefile-load: difference
    zonefile-sync: -1
  - domain: child.parent.test
    file: ${OTHER_ZONE}
  - domain: parent.test
    storage: /etc/knot
    zonefile-sync: -1
    ${parent}
include: /etc/knot/zones.conf
`;
const file = (name: string, content: string | null) => ({ dest: `/etc/knot/${name}.test.zone`, content });

const host = (number: number) => `www A 10.0.0.${number}\n`;
/** Writes the file of a zone that confetd doesn't manage. */
const writeZone = (name: string, records = '') =>
  `cat >/var/lib/knot/${name}.test.zone <<'END'\n${zone(1)}${records}\nEND`;

export default (suite: Suite): Trials => ({
  recipe: 'knot',
  unit: 'knot.service',
  version: "knotd --version | sed -n 's/.*Knot DNS[^0-9]*/Knot DNS /p'",
  probe: PROBE.replace('www.a.test', 'www.a.test www.whole.test'),
  setup: [
    WRITE_OTHER_ZONE,
    writeZone('updated'),
    writeZone('whole', '$INCLUDE /etc/knot/whole.inc'),
    writeZone('difference', '$INCLUDE /etc/knot/outer.inc'),
    `echo '$INCLUDE difference.inc ; nested' >/etc/knot/outer.inc`,
  ].join('\n'),
  files: {
    main: { dest: '/etc/knot/knot.conf', content: main('127.0.0.1@53') },
    zones: { dest: '/etc/knot/zones.conf', content: list('a') },
    a: file('a', zone(2, 1)),
    b: file('b', null),
    secret: { ...file('secret', zone(1, 1)), mode: '0600' },
    signed: file('signed', zone(1, 1)),
    parent: file('parent', zone(1, 1)),
    whole: { dest: '/etc/knot/whole.inc', content: host(1) },
    difference: { dest: '/etc/knot/difference.inc', content: host(1) },
  },
  ask: [
    ...['a', 'b', 'signed'].map((name) => askHost(`www.${name}.test`)),
    askHost('www.other.test', '127.0.0.2'),
    ...['whole', 'difference', 'parent'].map((name) => askHost(`www.${name}.test`)),
  ].join('\n'),
  serves: '1 - 1 - 1 1 1',
  data: { fill: addRecord('updated.test'), directories: ['/var/lib/knot'] },
  trials: [
    ...zoneTrials(list, (answers) => `${answers} 1 - 1 1 1`),
    { kind: 'role', name: 'a signed zone', change: { signed: zone(10, 2) }, serves: '5 - 2 - 1 1 1' },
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
      serves: '5 - 2 1 1 1 1',
    },
    {
      kind: 'restart',
      name: 'an address less, with allow_restart',
      allowRestart: true,
      change: { main: main('127.0.0.1@53') },
      serves: '5 - 2 - 1 1 1',
    },
    { kind: 'role', name: 'a file in $INCLUDE', change: { whole: host(2) }, serves: '5 - 2 - 2 1 1' },
    { kind: 'bad', name: 'an invalid address in $INCLUDE', change: { whole: host(999) } },
    { kind: 'rollback', name: 'a file in $INCLUDE that fails the probe', change: { whole: host(UNHEALTHY) } },
    {
      kind: 'add',
      name: 'include-from',
      suites: ['sid'],
      change: { main: main('127.0.0.1@53', 'include-from: child.parent.test') },
    },
    {
      kind: 'role',
      name: 'a zone with include-from',
      suites: ['sid'],
      change: { parent: zone(10, 2) },
      serves: '5 - 2 - 2 1 2',
    },
    {
      kind: 'role',
      name: 'a file in $INCLUDE, with zonefile-load: difference',
      change: { difference: host(2) },
      outcome: 'unverified',
      says: /higher serial/,
    },
    {
      kind: 'role',
      name: 'that file after its zone has got a higher serial',
      before: "sed -i 's/1 ; serial/2 ; serial/' /var/lib/knot/difference.test.zone",
      change: { difference: host(3) },
      serves: `5 - 2 - 2 3 ${suite === 'sid' ? 2 : 1}`,
      outcome: 'unverified',
    },
  ],
});
