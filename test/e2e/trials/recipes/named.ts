import { askHost, OTHER_ZONE, PROBE, WRITE_OTHER_ZONE, zone, zoneTrials } from '../dns.js';
import type { Trials } from '../types.js';

const primary = (name: string, options = '') =>
  `zone "${name}.test" { type primary; file "/var/lib/bind/${name}.test.zone"; ${options} };\n`;
const list = (...names: readonly string[]) => names.map((name) => primary(name)).join('');
const MAIN = `options {
  directory "/var/cache/bind";
  listen-on { 127.0.0.1; };
  recursion no;
  notify no;
  dnssec-validation no;
};
include "/etc/bind/named.conf.local";
zone "other.test" { type primary; file "${OTHER_ZONE}"; };
${primary('signed', 'dnssec-policy default; inline-signing yes;')}
${primary('ixfr', 'ixfr-from-differences yes;')}
${primary('dynamic', 'allow-update { 127.0.0.1; };')}`;
const file = (name: string, content: string | null) => ({ dest: `/var/lib/bind/${name}.test.zone`, content });

export default (): Trials => ({
  recipe: 'named',
  unit: 'named.service',
  version: "named -v | grep -o '^BIND [0-9.]*'",
  probe: PROBE,
  setup: WRITE_OTHER_ZONE,
  files: {
    main: { dest: '/etc/bind/named.conf', content: MAIN },
    zones: { dest: '/etc/bind/named.conf.local', content: list('a') },
    a: file('a', zone(2, 1)),
    b: file('b', null),
    secret: { ...file('secret', zone(1, 1)), mode: '0600' },
    signed: file('signed', zone(1, 1)),
    ixfr: file('ixfr', zone(1, 1)),
    dynamic: file('dynamic', zone(1, 1)),
  },
  ask: ['a', 'b', 'signed', 'ixfr', 'dynamic'].map((name) => askHost(`www.${name}.test`)).join('\n'),
  serves: '1 - 1 1 1',
  trials: [
    ...zoneTrials(list, (answers) => `${answers} 1 1 1`),
    { kind: 'role', name: 'a signed zone', change: { signed: zone(2, 2) }, serves: '5 - 2 1 1' },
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
      serves: '5 - 2 2 1',
      says: /higher serial/,
    },
    { kind: 'role', name: 'a zone with a journal', change: { ixfr: zone(5, 3) }, serves: '5 - 2 3 1' },
    {
      kind: 'bad',
      name: 'a zone with a journal and a lower serial',
      change: { ixfr: zone(4, 4) },
      says: /must be higher than 5/,
    },
    { kind: 'bad', name: 'the file of a dynamic zone', change: { dynamic: zone(2, 2) }, says: /nsupdate/ },
  ],
});
