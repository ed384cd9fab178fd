import { occupyPort, PAIRS, presented } from '../common.ts';
import type { Trials } from '../types.ts';

const [first, second, third] = PAIRS;

const main = (services: string, group = 'stunnel4') => `foreground = yes
setuid = stunnel4
setgid = ${group}
cert = /etc/stunnel/site.crt
key = /etc/stunnel/site.key
include = /etc/stunnel/conf.d
[group]
accept = 8443
exec = /usr/bin/id
execArgs = id -gn
${services}`;
const service = (port: number, answer: string) => `[port${port}]
accept = ${port}
exec = /bin/echo
execArgs = echo ${answer}
`;
const ask = (port: number) =>
  `timeout 20 openssl s_client -quiet -connect localhost:${port} </dev/null | grep . || echo -`;
const serves = (answers: string, pair = first) => `${answers} ${presented(pair)}`;
const TWO = service(8080, 'two');

export default (): Trials => ({
  recipe: 'stunnel',
  unit: 'stunnel@stunnel.service',
  version: "stunnel -version 2>&1 | grep -Eo '^stunnel [0-9.]+'",
  probe: '{ tcp = "127.0.0.1:8080", timeout = "2s" }',
  files: {
    main: { dest: '/etc/stunnel/stunnel.conf', content: main(service(8080, 'one')) },
    site: { dest: '/etc/stunnel/conf.d/site.conf', content: null },
    crt: { dest: '/etc/stunnel/site.crt', content: first.crt },
    key: { dest: '/etc/stunnel/site.key', content: first.key, mode: '0640', owner: 'stunnel4' },
  },
  ask: [
    ...[8080, 8081, 8082, 8443].map(ask),
    "openssl s_client -connect localhost:8443 </dev/null | openssl x509 -noout -serial | sed 's/serial=0*/certificate=/'",
  ].join('\n'),
  serves: serves('one - - stunnel4'),
  trials: [
    {
      kind: 'add',
      name: 'a service',
      change: { main: main(service(8080, 'one') + service(8081, 'new')) },
      serves: serves('one new - stunnel4'),
    },
    {
      kind: 'change',
      name: "a service's program",
      change: { main: main(TWO + service(8081, 'new')) },
      serves: serves('two new - stunnel4'),
    },
    { kind: 'remove', name: 'a service', change: { main: main(TWO) }, serves: serves('two - - stunnel4') },
    {
      kind: 'add',
      name: 'an included file',
      change: { site: service(8082, 'site') },
      serves: serves('two - site stunnel4'),
    },
    { kind: 'remove', name: 'an included file', change: { site: null }, serves: serves('two - - stunnel4') },
    {
      kind: 'role',
      name: 'a certificate and its key',
      change: { crt: second.crt, key: second.key },
      serves: serves('two - - stunnel4', second),
    },
    { kind: 'bad', name: "a certificate whose key doesn't match", change: { crt: third.crt } },
    {
      kind: 'restart',
      name: '`setgid`',
      change: { main: main(TWO, 'nogroup') },
      serves: serves('two - - nogroup', second),
    },
    {
      kind: 'restart',
      name: '`setgid`, with `allow_restart`',
      allowRestart: true,
      change: { main: main(TWO) },
      serves: serves('two - - stunnel4', second),
    },
    { kind: 'bad', name: 'an unknown option', change: { main: main(`${TWO}bogus = yes\n`) }, says: /bogus/ },
    {
      kind: 'bad',
      name: 'a port that is taken',
      before: occupyPort(9999),
      change: { main: main(TWO + service(9999, 'taken')) },
      says: /9999/,
    },
    {
      kind: 'rollback',
      name: 'a port below 1024, after `setuid`',
      change: { main: main(TWO + service(443, 'low')) },
    },
    { kind: 'rollback', name: 'a removed service that the probe needs', change: { main: main('') } },
  ],
});
