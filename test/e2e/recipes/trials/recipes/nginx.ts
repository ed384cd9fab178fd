import { askCertificate, askHttp, HTPASSWD, occupyPort, PAIRS, presented, RSA_KEY } from '../common.ts';
import type { Trials } from '../types.ts';

const [first, second, third] = PAIRS;

const main = (servers: string) => `user www-data;
pid /run/nginx.pid;
error_log /var/log/nginx/error.log;
events {}
http {
  access_log off;
  include /etc/nginx/conf.d/*.conf;
  server {
    listen 8443 ssl;
    ssl_certificate /etc/nginx/site.crt;
    ssl_certificate_key /etc/nginx/site.key;
  }
  server {
    listen 8083;
    auth_basic trial;
    auth_basic_user_file /etc/nginx/htpasswd;
    root /srv/www;
  }
  ${servers}
}
`;
const server = (port: number | string, answer: string) =>
  `server { listen ${port}; return 200 ${answer}; }\n`;
const serves = (ports: string, pair = first, bob = '401') => `${ports} ${presented(pair)} ${bob}`;

export default (): Trials => ({
  recipe: 'nginx',
  unit: 'nginx.service',
  version: "nginx -v 2>&1 | sed 's|.*nginx/|nginx |'",
  probe: '{ http = "http://127.0.0.1:8080/", host = "localhost", timeout = "2s" }',
  setup: 'mkdir /srv/www; echo welcome >/srv/www/index.html',
  files: {
    main: { dest: '/etc/nginx/nginx.conf', content: main(server(8080, 'one')) },
    site: { dest: '/etc/nginx/conf.d/site.conf', content: null },
    crt: { dest: '/etc/nginx/site.crt', content: first.crt },
    key: { dest: '/etc/nginx/site.key', content: first.key, mode: '0600' },
    users: { dest: '/etc/nginx/htpasswd', content: HTPASSWD.alice, mode: '0640', group: 'www-data' },
  },
  ask: [
    ...[8080, 8081, 8082].map((port) => askHttp(`localhost:${port}`)),
    askCertificate(8443),
    askHttp('-u bob:bob localhost:8083'),
  ].join('\n'),
  serves: serves('one - -'),
  trials: [
    {
      kind: 'add',
      name: 'a server on a new port',
      change: { main: main(server(8080, 'one') + server(8081, 'new')) },
      serves: serves('one new -'),
    },
    {
      kind: 'change',
      name: 'an answer',
      change: { main: main(server(8080, 'two') + server(8081, 'new')) },
      serves: serves('two new -'),
    },
    {
      kind: 'remove',
      name: 'a server and its port',
      change: { main: main(server(8080, 'two')) },
      serves: serves('two - -'),
    },
    {
      kind: 'add',
      name: 'a file in conf.d',
      change: { site: server(8082, 'site') },
      serves: serves('two - site'),
    },
    {
      kind: 'role',
      name: 'a file in conf.d',
      change: { site: server(8082, 'other') },
      serves: serves('two - other'),
    },
    {
      kind: 'bad',
      name: 'an unknown directive in conf.d',
      change: { site: 'bogus on;\n' },
      says: /unknown directive/,
    },
    { kind: 'remove', name: 'a file in conf.d', change: { site: null }, serves: serves('two - -') },
    {
      kind: 'role',
      name: 'a certificate and its key',
      change: { crt: second.crt, key: second.key },
      serves: serves('two - -', second),
    },
    {
      kind: 'bad',
      name: "a certificate whose key doesn't match",
      change: { crt: third.crt },
      says: /belong/,
    },
    {
      kind: 'bad',
      name: 'a key of another type than the certificate',
      change: { key: RSA_KEY },
      says: /belong/,
    },
    {
      kind: 'role',
      name: 'a password file',
      change: { users: HTPASSWD.alice + HTPASSWD.bob },
      serves: serves('two - -', second, 'welcome'),
    },
    {
      kind: 'bad',
      name: 'an unknown directive',
      change: { main: main('bogus on;') },
      says: /unknown directive/,
    },
    {
      kind: 'bad',
      name: 'a port that is taken',
      before: occupyPort(9999),
      change: { main: main(server(8080, 'two') + server(9999, 'taken')) },
      says: /9999/,
    },
    { kind: 'bad', name: 'a line without a password', change: { users: 'bob\n' }, says: /line 1/ },
    {
      kind: 'rollback',
      name: 'a port that moves from all addresses to one',
      change: { main: main(server('127.0.0.1:8080', 'three')) },
      says: /Address already in use/,
    },
    {
      kind: 'rollback',
      name: 'an answer that fails the probe',
      change: { main: main('server { listen 8080; return 503; }') },
    },
  ],
});
