import { askCertificate, askHttp, occupyPort, PAIRS, presented } from '../common.ts';
import type { Trials } from '../types.ts';

const [first, second, third] = PAIRS;

const server = (name: string, port: number) => `  server ${name} 127.0.0.1:${port}\n`;
const main = (servers: string, more = '') => `global
  chroot /var/lib/haproxy
  user haproxy
  group haproxy
defaults
  mode http
  timeout connect 5s
  timeout client 30s
  timeout server 30s
frontend origins
  bind 127.0.0.1:9001-9003
  http-request return content-type text/plain lf-string %[dst_port]
frontend web
  bind :8080
  bind :8443 ssl crt /etc/haproxy/site.pem
  http-request deny if { path -f /etc/haproxy/denied.acl }
  http-request return content-type text/plain lf-string %[path,map(/etc/haproxy/paths.map,none)] if { path /a /b }
  default_backend app
backend app
  balance roundrobin
${servers}${more}`;
const frontend = (address: string) => `frontend more
  bind ${address}
  http-request return content-type text/plain string more
`;
const pem = ({ crt, key }: { crt: string; key: string }) => crt + key;
const serves = (answers: string, pair = first) => `${answers} ${presented(pair)}`;
const LAST = server('b', 9003);

export default (): Trials => ({
  recipe: 'haproxy',
  unit: 'haproxy.service',
  version: `haproxy -v | sed -En 's/^HAProxy version ([0-9.]+).*/HAProxy \\1/p'`,
  probe: '{ http = "http://127.0.0.1:8080/", timeout = "2s" }',
  files: {
    main: { dest: '/etc/haproxy/haproxy.cfg', content: main(server('a', 9001)) },
    map: { dest: '/etc/haproxy/paths.map', content: '/a one\n' },
    acl: { dest: '/etc/haproxy/denied.acl', content: '/private\n' },
    pem: { dest: '/etc/haproxy/site.pem', content: pem(first), mode: '0600' },
  },
  ask: [
    "curl -sm 5 -w '\\n' 'localhost:8080/?[1-4]' | sort -u | paste -sd +",
    ...['8081', '8080/a', '8080/b'].map((rest) => askHttp(`localhost:${rest}`)),
    askCertificate(8443),
  ].join('\n'),
  serves: serves('9001 - one none'),
  trials: [
    {
      kind: 'add',
      name: 'a frontend',
      change: { main: main(server('a', 9001), frontend(':8081')) },
      serves: serves('9001 more one none'),
    },
    {
      kind: 'remove',
      name: 'a frontend',
      change: { main: main(server('a', 9001)) },
      serves: serves('9001 - one none'),
    },
    {
      kind: 'add',
      name: 'a server',
      change: { main: main(server('a', 9001) + server('b', 9002)) },
      serves: serves('9001+9002 - one none'),
    },
    {
      kind: 'change',
      name: "a server's port",
      change: { main: main(server('a', 9001) + LAST) },
      serves: serves('9001+9003 - one none'),
    },
    { kind: 'remove', name: 'a server', change: { main: main(LAST) }, serves: serves('9003 - one none') },
    {
      kind: 'role',
      name: 'a map: one entry added, one removed',
      change: { map: '/b two\n' },
      serves: serves('9003 - none two'),
    },
    {
      kind: 'role',
      name: 'the patterns of an ACL',
      change: { acl: '/a\n' },
      serves: serves('9003 - 403 two'),
    },
    {
      kind: 'role',
      name: 'a certificate with its key',
      change: { pem: pem(second) },
      serves: serves('9003 - 403 two', second),
    },
    {
      kind: 'bad',
      name: "a certificate whose key doesn't match",
      change: { pem: third.crt + first.key },
      says: /private key/i,
    },
    {
      kind: 'bad',
      name: 'an unknown keyword',
      change: { main: main(LAST, '  bogus\n') },
      says: /unknown keyword/,
    },
    {
      kind: 'bad',
      name: 'a port that is taken',
      before: occupyPort(9999),
      change: { main: main(LAST, frontend(':9999')) },
      says: /9999/,
    },
    {
      kind: 'bad',
      name: 'an address that the host lacks',
      change: { main: main(LAST, frontend('192.0.2.1:8081')) },
      says: /192\.0\.2\.1/,
    },
    { kind: 'rollback', name: 'a server that fails the probe', change: { main: main(server('b', 9004)) } },
    { kind: 'rollback', name: 'a pattern that fails the probe', change: { acl: '/\n' } },
  ],
});
