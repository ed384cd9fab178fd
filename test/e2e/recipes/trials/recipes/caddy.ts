import { askCertificate, askHttp, occupyPort, PAIRS, presented } from '../common.ts';
import type { Trials } from '../types.ts';

const [first, second, third] = PAIRS;

const main = (sites: string) => `{
  auto_https off
  skip_install_trust
}
import /etc/caddy/sites/*
:8443 {
  tls /etc/caddy/site.crt /etc/caddy/site.key
}
https://issued.localhost:8444 {
  tls internal {
    on_demand
  }
}
${sites}`;
const site = (port: number, answer: string, more = '') => `:${port} {\n  respond ${answer}\n  ${more}\n}\n`;
const logTo = (path: string) => `log {\n output file ${path}\n}`;
const serves = (answers: string, pair = first) => `${answers} ${presented(pair)}`;

export default (): Trials => ({
  recipe: 'caddy',
  unit: 'caddy.service',
  version: 'echo caddy $(caddy version)',
  probe: '{ http = "http://127.0.0.1:8080/", timeout = "2s" }',
  files: {
    main: { dest: '/etc/caddy/Caddyfile', content: main(site(8080, 'one')) },
    site: { dest: '/etc/caddy/sites/site', content: null },
    crt: { dest: '/etc/caddy/site.crt', content: first.crt },
    key: { dest: '/etc/caddy/site.key', content: first.key, mode: '0640', group: 'caddy' },
  },
  ask: [...[8080, 8081, 8082].map((port) => askHttp(`localhost:${port}`)), askCertificate(8443)].join('\n'),
  serves: serves('one - -'),
  // The request makes Caddy issue a certificate, which it stores beside its CA and its autosaved configuration.
  data: { fill: 'curl -sSkm 20 https://issued.localhost:8444/', directories: ['/var/lib/caddy'] },
  trials: [
    {
      kind: 'add',
      name: 'a site on a new port',
      change: { main: main(site(8080, 'one') + site(8081, 'new')) },
      serves: serves('one new -'),
    },
    {
      kind: 'change',
      name: 'an answer',
      change: { main: main(site(8080, 'two') + site(8081, 'new')) },
      serves: serves('two new -'),
    },
    {
      kind: 'remove',
      name: 'a site and its port',
      change: { main: main(site(8080, 'two')) },
      serves: serves('two - -'),
    },
    {
      kind: 'add',
      name: 'an imported file',
      change: { site: site(8082, 'site') },
      serves: serves('two - site'),
    },
    {
      kind: 'role',
      name: 'an imported file, with a new log file',
      change: { site: site(8082, 'logged', logTo('/var/log/caddy/site.log')) },
      serves: serves('two - logged'),
      after: 'test -s /var/log/caddy/site.log',
    },
    {
      kind: 'bad',
      name: 'an unknown directive in an imported file',
      change: { site: site(8082, 'bad', 'bogus') },
      says: /bogus/,
    },
    { kind: 'remove', name: 'an imported file', change: { site: null }, serves: serves('two - -') },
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
      says: /does not match/,
    },
    {
      kind: 'bad',
      name: 'an unknown directive',
      change: { main: main(site(8080, 'bad', 'bogus')) },
      says: /bogus/,
    },
    {
      kind: 'bad',
      name: "a key that Caddy's account can't read",
      before: 'install -m 600 /etc/caddy/site.key /etc/caddy/root.key',
      change: { main: main(site(8080, 'two')).replace('site.key', 'root.key') },
      says: /permission denied/,
    },
    {
      kind: 'bad',
      name: 'a port that is taken',
      before: occupyPort(9999),
      change: { main: main(site(8080, 'two') + site(9999, 'taken')) },
      says: /9999/,
    },
    {
      kind: 'rollback',
      name: 'a second address that the host lacks',
      change: { main: main(site(8080, 'two') + site(8081, 'new', 'bind 127.0.0.1 192.0.2.1')) },
      outcome: 'rolled back, not in effect',
    },
    { kind: 'rollback', name: 'an answer that fails the probe', change: { main: main(site(8080, '503')) } },
  ],
});
