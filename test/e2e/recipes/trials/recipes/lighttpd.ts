import { askCertificate, askHttp, HTPASSWD, occupyPort, PAIRS, presented } from '../common.ts';
import type { Trials } from '../types.ts';

const [first, second, third] = PAIRS;

const main = (sites: string, bind = '127.0.0.2') => `server.bind = "${bind}"
server.port := 8090
server.modules += ("mod_openssl", "mod_auth", "mod_authn_file")
$SERVER["socket"] == ":8443" {
  ssl.engine = "enable"
  ssl.pemfile = "/etc/lighttpd/site.crt"
  ssl.privkey = "/etc/lighttpd/site.key"
}
auth.backend = "htpasswd"
auth.backend.htpasswd.userfile = "/etc/lighttpd/htpasswd"
auth.require = ("/welcome" => ("method" => "basic", "realm" => "trial", "require" => "valid-user"))
alias.url += ("/welcome" => "/var/www/welcome")
${sites}`;
const site = (address: string, answer: string) =>
  `$SERVER["socket"] == "${address}" { server.document-root = "/var/www/${answer}" }\n`;
const serves = (answers: string, pair = first, bob = '401', bound = '401') =>
  `${answers} ${presented(pair)} ${bob} ${bound}`;
const TWO = site(':8080', 'two');

export default (): Trials => ({
  recipe: 'lighttpd',
  unit: 'lighttpd.service',
  version: `lighttpd -v | sed -En 's|^lighttpd/([0-9.]+).*|lighttpd \\1|p'`,
  probe: '{ http = "http://127.0.0.1:8080/", timeout = "2s" }',
  setup:
    'for name in one two new site other welcome; do mkdir /var/www/$name; echo $name >/var/www/$name/index.html; done',
  files: {
    main: { dest: '/etc/lighttpd/lighttpd.conf', append: true, content: main(site(':8080', 'one')) },
    site: { dest: '/etc/lighttpd/conf-enabled/site.conf', content: null },
    crt: { dest: '/etc/lighttpd/site.crt', content: first.crt },
    key: { dest: '/etc/lighttpd/site.key', content: first.key, mode: '0640', group: 'www-data' },
    users: { dest: '/etc/lighttpd/htpasswd', content: HTPASSWD.alice, mode: '0640', group: 'www-data' },
  },
  ask: [
    ...[8080, 8081, 8082].map((port) => askHttp(`localhost:${port}`)),
    askCertificate(8443),
    askHttp('-u bob:bob localhost:8080/welcome/'),
    askHttp('127.0.0.2:8090/welcome/'),
  ].join('\n'),
  serves: serves('one - -'),
  trials: [
    {
      kind: 'add',
      name: 'a site on a new port',
      change: { main: main(site(':8080', 'one') + site(':8081', 'new')) },
      serves: serves('one new -'),
    },
    {
      kind: 'change',
      name: 'a document root',
      change: { main: main(TWO + site(':8081', 'new')) },
      serves: serves('two new -'),
    },
    {
      kind: 'remove',
      name: 'a site and its port',
      change: { main: main(TWO) },
      serves: serves('two - -'),
      outcome: 'not in effect',
    },
    {
      kind: 'add',
      name: 'a file in conf-enabled',
      change: { site: site(':8082', 'site') },
      serves: serves('two - site'),
    },
    {
      kind: 'role',
      name: 'a file in conf-enabled',
      change: { site: site(':8082', 'other') },
      serves: serves('two - other'),
    },
    {
      kind: 'remove',
      name: 'a file in conf-enabled and its port, with `allow_restart`',
      change: { site: null },
      serves: serves('two - -'),
      allowRestart: true,
      outcome: 'restarted',
    },
    {
      kind: 'role',
      name: 'a certificate and its key',
      change: { crt: second.crt, key: second.key },
      serves: serves('two - -', second),
    },
    { kind: 'bad', name: "a certificate whose key doesn't match", change: { crt: third.crt } },
    {
      kind: 'role',
      name: 'a password file',
      change: { users: HTPASSWD.alice + HTPASSWD.bob },
      serves: serves('two - -', second, 'welcome'),
    },
    { kind: 'bad', name: 'a syntax error', change: { main: main('bogus {\n') }, says: /parser failed/ },
    {
      kind: 'bad',
      name: 'a port that is taken',
      before: occupyPort(9999),
      change: { main: main(TWO + site(':9999', 'new')) },
      says: /9999/,
    },
    {
      kind: 'rollback',
      name: 'an address that the host lacks',
      change: { main: main(TWO + site('192.0.2.1:8081', 'new')) },
    },
    {
      kind: 'rollback',
      name: 'a document root that fails the probe',
      change: { main: main(site(':8080', 'missing')) },
    },
    {
      kind: 'bad',
      name: 'a key that only root can read',
      says: /Permission denied/,
      before: 'install -m 600 /etc/lighttpd/site.key /etc/lighttpd/root.key',
      change: { main: main(TWO).replace('site.key', 'root.key') },
    },
    {
      kind: 'restart',
      name: 'another `server.bind` with the same port',
      change: { main: main(TWO, 'localhost') },
      says: /still listens on 127.0.0.2:8090/,
      serves: serves('two - -', second, 'welcome', '-'),
    },
    {
      kind: 'change',
      name: 'a document root while `server.bind` is a name',
      change: { main: main(site(':8080', 'one'), 'localhost') },
      serves: serves('one - -', second, 'welcome', '-'),
    },
  ],
});
