import { addRecord, askHost, OTHER_ZONE, PROBE, WRITE_OTHER_ZONE, zone, zoneTrials } from '../dns.ts';
import type { Trials } from '../types.ts';

const primary = (name: string, options = '') =>
  `zone "${name}.test" { type primary; file "/var/lib/bind/${name}.test.zone"; ${options} };\n`;
const list = (...names: readonly string[]) => names.map((name) => primary(name)).join('');
const UPDATES = 'allow-update { 127.0.0.1; };';
const IXFR = 'ixfr-from-differences yes;';
const main = ({ dynamic = UPDATES, ixfr = IXFR, options = 'querylog yes;' } = {}) => `options {
  directory "/var/cache/bind";
  listen-on { 127.0.0.1; };
  recursion no;
  notify no;
  dnssec-validation no;
  ${options}
};
include "/etc/bind/named.conf.local";
zone "other.test" { type primary; file "${OTHER_ZONE}"; };
zone "updated.test" { type primary; file "updated.test.zone"; ${UPDATES} };
${primary('signed', 'dnssec-policy default; inline-signing yes;')}
${primary('ixfr', ixfr)}
${primary('dynamic', dynamic)}`;
const WITHOUT_QUERY_LOG = { dynamic: '', options: 'querylog no;' };
const file = (name: string, content: string | null) => ({ dest: `/var/lib/bind/${name}.test.zone`, content });

export default (): Trials => ({
  recipe: 'named',
  unit: 'named.service',
  version: "named -v | grep -o '^BIND [0-9.]*'",
  probe: PROBE,
  setup: `${WRITE_OTHER_ZONE}\ninstall -o bind -m 644 ${OTHER_ZONE} /var/cache/bind/updated.test.zone`,
  files: {
    main: { dest: '/etc/bind/named.conf', content: main() },
    zones: { dest: '/etc/bind/named.conf.local', content: list('a') },
    a: file('a', zone(2, 1)),
    b: file('b', null),
    secret: { ...file('secret', zone(1, 1)), mode: '0600' },
    signed: file('signed', zone(1, 1)),
    ixfr: file('ixfr', zone(1, 1)),
    dynamic: file('dynamic', zone(1, 1)),
  },
  ask: [
    ...['a', 'b', 'signed', 'ixfr', 'dynamic'].map((name) => askHost(`www.${name}.test`)),
    "rndc status | sed -n 's/^query logging is //p'",
  ].join('\n'),
  serves: '1 - 1 1 1 ON',
  data: { fill: addRecord('updated.test'), directories: ['/var/cache/bind'] },
  trials: [
    ...zoneTrials(list, (answers) => `${answers} 1 1 1 ON`),
    { kind: 'role', name: 'a signed zone', change: { signed: zone(2, 2) }, serves: '5 - 2 1 1 ON' },
    {
      kind: 'bad',
      name: 'a signed zone with the same serial',
      change: { signed: zone(2, 3) },
      says: /must be higher than 2/,
    },
    {
      kind: 'restart',
      name: 'the same serial with ixfr-from-differences, before there is a journal',
      change: { ixfr: zone(1, 2) },
      serves: '5 - 2 2 1 ON',
      says: /higher serial/,
    },
    { kind: 'role', name: 'a zone with a journal', change: { ixfr: zone(5, 3) }, serves: '5 - 2 3 1 ON' },
    {
      kind: 'bad',
      name: 'a zone with a journal and a lower serial',
      change: { ixfr: zone(4, 4) },
      says: /must be higher than 5/,
    },
    { kind: 'bad', name: 'the file of a dynamic zone', change: { dynamic: zone(2, 2) }, says: /nsupdate/ },
    {
      kind: 'change',
      name: 'the end of updates for a zone that has had some',
      // named writes the update into the file, which confetd would repair as an edit. So that is undone beforehand.
      before: `systemctl stop confetd
        cd /var/lib/bind
        cp -p dynamic.test.zone /tmp
        ${addRecord('dynamic.test')}
        rndc sync dynamic.test
        timeout 20 sh -c 'until grep -q 10.0.0.9 dynamic.test.zone; do sleep 0.1; done'
        cp -p /tmp/dynamic.test.zone .
        systemctl start confetd`,
      change: { main: main({ dynamic: '' }) },
    },
    {
      kind: 'bad',
      name: 'a zone whose journal is left from updates',
      change: { dynamic: zone(10, 2) },
      says: /remove \/var\/lib\/bind\/dynamic\.test\.zone\.jnl/,
    },
    {
      kind: 'role',
      name: 'that zone without its journal',
      before: 'rm /var/lib/bind/dynamic.test.zone.jnl',
      change: { dynamic: zone(10, 2) },
      serves: '5 - 2 3 2 ON',
    },
    {
      kind: 'restart',
      name: 'the end of the query log',
      change: { main: main(WITHOUT_QUERY_LOG) },
      serves: '5 - 2 3 2 OFF',
    },
    {
      kind: 'remove',
      name: 'querylog no, which is the default',
      change: { main: main({ ...WITHOUT_QUERY_LOG, options: '' }) },
    },
    {
      kind: 'change',
      name: 'ixfr-from-differences moves to the options',
      change: { main: main({ dynamic: '', ixfr: '', options: `querylog no; ${IXFR}` }) },
    },
    {
      kind: 'role',
      name: 'a zone that inherits ixfr-from-differences',
      change: { ixfr: zone(6, 4) },
      serves: '5 - 2 4 2 OFF',
    },
    {
      kind: 'role',
      name: 'a zone together with the end of its ixfr-from-differences',
      change: { main: main({ ...WITHOUT_QUERY_LOG, ixfr: '' }), ixfr: zone(7, 5) },
      serves: '5 - 2 5 2 OFF',
      outcome: 'unverified',
      says: /remove \/var\/lib\/bind\/ixfr\.test\.zone\.jnl/,
      after: 'rm /var/lib/bind/ixfr.test.zone.jnl',
    },
  ],
});
