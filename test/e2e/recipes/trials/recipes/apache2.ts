import { askCertificate, askHttp, HTPASSWD, inBackground, occupyPort, PAIRS, presented } from '../common.ts';
import type { Trials } from '../types.ts';

const [first, second, third] = PAIRS;

const main = (hosts: string) => `ServerName localhost
Listen 8443
<VirtualHost *:8443>
  SSLEngine on
  SSLCertificateFile /etc/apache2/site.crt
  SSLCertificateKeyFile /etc/apache2/site.key
</VirtualHost>
<Directory /var/www/welcome>
  AuthType Basic
  AuthName trial
  AuthUserFile /etc/apache2/htpasswd
  Require valid-user
</Directory>
Alias /welcome /var/www/welcome
ScriptAlias /slow /var/www/slow.fcgi
<Location /slow>
  SetHandler fcgid-script
</Location>
${hosts}`;
const host = (port: number, answer: string) => `Listen ${port}
<VirtualHost *:${port}>
  DocumentRoot /var/www/${answer}
</VirtualHost>
`;
const serves = (answers: string, pair = first, rest = '401 event') => `${answers} ${presented(pair)} ${rest}`;
const TWO = host(8080, 'two');
const mpm = (name: string) => `LoadModule mpm_${name}_module /usr/lib/apache2/modules/mod_mpm_${name}.so\n`;
/** A FastCGI program that finishes its request although mod_fcgid tells it to end. */
const SLOW_PROGRAM = `#!/usr/bin/perl
use FCGI;
my $request = FCGI::Request();
while ($request->Accept() >= 0) {
  open my $sign, '>', '/run/lock/begun';
  sleep 1 for 1 .. 20;
  print "Content-Type: text/plain\\n\\nslow";
}`;

export default (): Trials => ({
  recipe: 'apache2',
  unit: 'apache2.service',
  version: `apache2 -v | sed -En 's|.*Apache/([0-9.]+).*|apache2 \\1|p'`,
  probe: '{ http = "http://127.0.0.1:8080/", timeout = "2s" }',
  setup: `a2enmod -q ssl fcgid
    for name in one two new site other welcome; do mkdir /var/www/$name; echo $name >/var/www/$name/index.html; done`,
  files: {
    main: { dest: '/etc/apache2/apache2.conf', append: true, content: main(host(8080, 'one')) },
    site: { dest: '/etc/apache2/sites-enabled/site.conf', content: null },
    mpm: { dest: '/etc/apache2/mods-available/mpm_event.load', content: mpm('event') },
    crt: { dest: '/etc/apache2/site.crt', content: first.crt },
    key: { dest: '/etc/apache2/site.key', content: first.key, mode: '0600' },
    users: { dest: '/etc/apache2/htpasswd', content: HTPASSWD.alice, mode: '0640', group: 'www-data' },
  },
  ask: [
    ...[8080, 8081, 8082].map((port) => askHttp(`localhost:${port}`)),
    askCertificate(8443),
    askHttp('-u bob:bob localhost/welcome/'),
    "curl -sm 5 'localhost/server-status?auto' | sed -n 's/^ServerMPM: //p'",
  ].join('\n'),
  serves: serves('one - -'),
  trials: [
    {
      kind: 'add',
      name: 'a virtual host on a new port',
      change: { main: main(host(8080, 'one') + host(8081, 'new')) },
      serves: serves('one new -'),
    },
    {
      kind: 'change',
      name: 'a document root',
      change: { main: main(TWO + host(8081, 'new')) },
      serves: serves('two new -'),
    },
    {
      kind: 'remove',
      name: 'a virtual host and its port',
      change: { main: main(TWO) },
      serves: serves('two - -'),
    },
    {
      kind: 'add',
      name: 'a file in sites-enabled',
      change: { site: host(8082, 'site') },
      serves: serves('two - site'),
    },
    {
      kind: 'role',
      name: 'a file in sites-enabled',
      change: { site: host(8082, 'other') },
      serves: serves('two - other'),
    },
    {
      kind: 'bad',
      name: 'an unknown directive in sites-enabled',
      change: { site: 'Bogus on\n' },
      says: /Invalid command/,
    },
    { kind: 'remove', name: 'a file in sites-enabled', change: { site: null }, serves: serves('two - -') },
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
      name: "a key whose certificate doesn't match",
      change: { key: third.key },
      says: /belong/,
    },
    {
      kind: 'role',
      name: 'a password file',
      change: { users: HTPASSWD.alice + HTPASSWD.bob },
      serves: serves('two - -', second, 'welcome event'),
    },
    { kind: 'bad', name: 'a line without a password', change: { users: 'bob\n' }, says: /line 1/ },
    { kind: 'restart', name: 'another MPM', change: { mpm: mpm('worker') }, outcome: 'rolled back' },
    {
      kind: 'restart',
      name: 'another MPM, with `allow_restart`',
      allowRestart: true,
      change: { mpm: mpm('worker') },
      serves: serves('two - -', second, 'welcome worker'),
    },
    {
      kind: 'bad',
      name: 'an unknown directive',
      change: { main: main('Bogus on\n') },
      says: /Invalid command/,
    },
    {
      kind: 'bad',
      name: 'a port that is taken',
      before: occupyPort(9999),
      change: { main: main(TWO + host(9999, 'new')) },
      says: /9999/,
    },
    {
      kind: 'rollback',
      name: "a log that can't be opened, which makes Apache exit",
      change: { main: main(`${TWO}CustomLog /var/www/one common\n`) },
    },
    {
      kind: 'rollback',
      name: 'a document root that fails the probe',
      change: { main: main(host(8080, 'missing')) },
    },
    {
      kind: 'change',
      name: 'a document root during a request of 20 seconds to `mod_fcgid`',
      before: `install /dev/stdin /var/www/slow.fcgi <<'END'\n${SLOW_PROGRAM}\nEND
        ${inBackground('curl -s localhost/slow', '/run/lock/begun')}`,
      change: { main: main(host(8080, 'one')) },
      serves: serves('one - -', second, 'welcome worker'),
      // The request has held the reload up beyond the 5 seconds that other proofs get.
      after: "journalctl -u confetd | grep 'has reloaded' | tail -n1 | grep -E 'after ([5-9]|[0-9]{2})[. ]'",
    },
  ],
});
