import { HTPASSWD, occupyPort, START_ORIGIN } from '../common.ts';
import type { Trials } from '../types.ts';

// Squid answers each request itself, with a redirect that names the rule.
const rule = (name: string, target: string, domains = `${name}.test`) => `acl ${name} dstdomain -n ${domains}
deny_info 302:http://${target}/ ${name}
http_access deny ${name}
`;
const main = (rules: string, descriptors = 1024) => `http_port 3128
max_filedescriptors ${descriptors}
shutdown_lifetime 0 seconds
pinger_enable off
cache_dir ufs /var/spool/squid/\${process_number} 16 1 1
acl origin port 8080
http_access allow origin
http_access allow localhost manager
auth_param basic program /usr/lib/squid/basic_ncsa_auth /etc/squid/htpasswd
acl users proxy_auth REQUIRED
acl private dstdomain -n private.test
http_access deny private !users
deny_info 302:http://welcome/ private
http_access deny private
include /etc/squid/conf.d/*.conf
${rule('listed', 'listed', '"/etc/squid/domains.txt"')}${rules}http_access deny all
`;
const ask = (domain: string, options = '') =>
  `curl -sm 5 -o /dev/null -x localhost:3128 ${options} -w '%{http_code}%{redirect_url}\\n' ${domain}.test | sed -E 's|302http://(.*)/|\\1|'`;
const TWO = rule('a', 'two');
const WORKERS = 'workers 2\n';

export default (): Trials => ({
  recipe: 'squid',
  unit: 'squid.service',
  version: `squid -v | sed -En 's/^Squid Cache: Version /Squid /p'`,
  probe: `{ command = "curl -fsS -x localhost:3128 a.test", timeout = "2s" }`,
  data: {
    fill: `${START_ORIGIN}
      curl -fsS -x localhost:3128 127.0.0.1:8080
      timeout 10 sh -c 'until grep -rq stored /var/spool/squid; do sleep 0.1; done'`,
    directories: ['/var/spool/squid'],
  },
  files: {
    main: { dest: '/etc/squid/squid.conf', content: main(rule('a', 'one')) },
    site: { dest: '/etc/squid/conf.d/site.conf', content: null },
    list: { dest: '/etc/squid/domains.txt', content: 'x.test\n' },
    users: { dest: '/etc/squid/htpasswd', content: HTPASSWD.alice, mode: '0640', group: 'proxy' },
  },
  ask: [
    ...['a', 'b', 'site', 'y'].map((domain) => ask(domain)),
    ask('private', '-U bob:bob'),
    "curl -sm 5 localhost:3128/squid-internal-mgr/info | awk '/Maximum number of file desc/ { print $NF }'",
  ].join('\n'),
  serves: 'one 403 403 403 407 1024',
  trials: [
    {
      kind: 'add',
      name: 'a rule',
      change: { main: main(rule('a', 'one') + rule('b', 'new')) },
      serves: 'one new 403 403 407 1024',
    },
    {
      kind: 'change',
      name: 'a redirect',
      change: { main: main(TWO + rule('b', 'new')) },
      serves: 'two new 403 403 407 1024',
    },
    { kind: 'remove', name: 'a rule', change: { main: main(TWO) }, serves: 'two 403 403 403 407 1024' },
    {
      kind: 'add',
      name: 'a file in conf.d',
      change: { site: rule('site', 'site') },
      serves: 'two 403 site 403 407 1024',
    },
    { kind: 'remove', name: 'a file in conf.d', change: { site: null }, serves: 'two 403 403 403 407 1024' },
    {
      kind: 'role',
      name: 'a list of domains',
      change: { list: 'y.test\n' },
      serves: 'two 403 403 listed 407 1024',
    },
    {
      kind: 'role',
      name: 'a password file: a user added',
      change: { users: HTPASSWD.alice + HTPASSWD.bob },
      serves: 'two 403 403 listed welcome 1024',
    },
    {
      kind: 'role',
      name: 'a password file: a user removed',
      change: { users: HTPASSWD.alice },
      outcome: 'unverified',
      says: /credentialsttl/,
    },
    {
      kind: 'role',
      name: 'a password file: the user added again',
      change: { users: HTPASSWD.alice + HTPASSWD.bob },
    },
    {
      kind: 'restart',
      name: '`max_filedescriptors`',
      change: { main: main(TWO, 2048) },
      serves: 'two 403 403 listed welcome 2048',
    },
    {
      kind: 'restart',
      name: '`max_filedescriptors`, with `allow_restart`',
      allowRestart: true,
      change: { main: main(TWO) },
      serves: 'two 403 403 listed welcome 1024',
    },
    { kind: 'bad', name: 'an unknown directive', change: { main: main(`${TWO}bogus on\n`) }, says: /bogus/ },
    {
      kind: 'bad',
      name: 'a list that is missing',
      change: { main: main(TWO + rule('b', 'new', '"/etc/squid/missing"')) },
      says: /missing/,
    },
    {
      kind: 'bad',
      name: 'a port that is taken',
      before: occupyPort(9999),
      change: { main: main(`${TWO}http_port 9999\n`) },
      says: /9999/,
    },
    {
      kind: 'rollback',
      name: "a log that can't be opened, which makes Squid exit",
      change: { main: main(`${TWO}access_log stdio:/etc/squid/access.log\n`) },
    },
    { kind: 'rollback', name: 'rules that fail the probe', change: { main: main('') } },
    {
      kind: 'restart',
      name: '`workers`',
      allowRestart: true,
      change: { main: main(WORKERS + TWO) },
      // Squid adds up the descriptors of its workers.
      serves: 'two 403 403 listed welcome 2048',
    },
    {
      kind: 'add',
      name: 'a rule, with two workers',
      change: { main: main(WORKERS + TWO + rule('b', 'new')) },
      serves: 'two new 403 listed welcome 2048',
    },
    {
      kind: 'rollback',
      name: "a log that can't be opened, with two workers",
      change: { main: main(`${WORKERS}${TWO}access_log stdio:/etc/squid/access.log\n`) },
    },
    {
      kind: 'rollback',
      name: 'rules that fail the probe, with two workers',
      change: { main: main(WORKERS) },
    },
  ],
});
