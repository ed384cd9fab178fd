import type { Suite } from '../../../../support/booted-host.ts';
import { askHttp, START_ORIGIN } from '../common.ts';
import type { Trials } from '../types.ts';

const answer = (path: string, text: string, status = 200) =>
  `sub vcl_recv { if (req.url == "${path}") { return (synth(${status}, "${text}")); } }\n`;
const main = (rules: string) => `vcl 4.1;
backend default none;
include "site.vcl";
${rules}
sub vcl_recv { return (synth(404)); }
sub vcl_synth { set resp.body = resp.reason; return (deliver); }
`;

const TWO = answer('/', 'two');
const store = (name: string) => `sub vcl_backend_response { set beresp.storage = storage.${name}; }\n`;
const label = (name: string, path = '/new') =>
  `sub vcl_recv { if (req.url == "${path}") { return (vcl(${name})); } }\n`;
/** A backend that is sick until its first probe has answered. */
const PROBED =
  'backend web { .host = "127.0.0.1:8080"; .probe = { .initial = 0; .window = 1; .threshold = 1; } }\n';
const NEEDS_BACKEND = 'import std;\nsub vcl_recv { if (!std.healthy(web)) { return (synth(503)); } }\n';

const trials = (name: string, program: string): Trials => ({
  recipe: 'varnish',
  unit: `${name}.service`,
  version: `varnishd -V 2>&1 | sed -En 's/.*varnish-([0-9.]+).*/Varnish \\1/p; s/.*vinyl-cache-([0-9.]+).*/Vinyl Cache \\1/p'`,
  // The server has a store in a file, and a script that loads a VCL under a label before the main file.
  setup: `mkdir -p /srv/store /etc/systemd/system/${name}.service.d
    cd /etc/${name}
    echo 'vcl 4.1; backend web { .host = "127.0.0.1:8080"; } sub vcl_backend_response { set beresp.storage = storage.big; }' >shop.vcl
    printf '%s\\n' 'vcl.load shop1 shop.vcl' 'vcl.label shop shop1' 'vcl.load boot default.vcl' 'vcl.use boot' start >start.cli
    cd /etc/systemd/system
    printf '%s\\n' '[Service]' 'ExecStart=' \\
      'ExecStart=/usr/sbin/${program} -F -a :6081 -f "" -I /etc/${name}/start.cli -s malloc,16m -s big=file,/srv/store/big,16m' \\
      >${name}.service.d/options.conf
    systemctl daemon-reload
    ${START_ORIGIN}`,
  data: {
    fill: 'curl -fsS localhost:6081/shop; grep -q stored /srv/store/big',
    directories: ['/srv/store'],
  },
  probe: '{ http = "http://127.0.0.1:6081/", timeout = "2s" }',
  files: {
    main: {
      dest: `/etc/${name}/default.vcl`,
      content: main(answer('/', 'one') + store('big') + label('shop', '/shop')),
    },
    site: { dest: `/etc/${name}/site.vcl`, content: answer('/site', 'site') },
  },
  ask: ['', 'new', 'site'].map((path) => askHttp(`localhost:6081/${path}`)).join('\n'),
  serves: 'one 404 site',
  trials: [
    {
      kind: 'add',
      name: 'a rule',
      change: { main: main(answer('/', 'one') + answer('/new', 'new')) },
      serves: 'one new site',
    },
    {
      kind: 'change',
      name: 'an answer',
      change: { main: main(answer('/', 'two') + answer('/new', 'new')) },
      serves: 'two new site',
    },
    { kind: 'remove', name: 'a rule', change: { main: main(answer('/', 'two')) }, serves: 'two 404 site' },
    {
      kind: 'role',
      name: 'an included file',
      change: { site: answer('/site', 'other') },
      serves: 'two 404 other',
    },
    {
      kind: 'add',
      name: 'a named store and a label',
      before: 'varnishadm vcl.label later shop1',
      change: { main: main(TWO + store('big') + label('later')) },
      serves: 'two stored other',
      after: 'grep -q stored /srv/store/big; ! varnishadm panic.show',
    },
    {
      kind: 'bad',
      name: 'an unknown store',
      change: { main: main(label('shop') + store('nostore')) },
      says: /nostore/,
    },
    { kind: 'bad', name: 'an unknown label', change: { main: main(label('nolabel')) }, says: /nolabel/ },
    {
      kind: 'remove',
      name: 'the store and the label',
      change: { main: main(TWO) },
      serves: 'two 404 other',
      // Not every version can wait for backends while it has labels.
      after: 'for vcl in boot shop later; do varnishadm vcl.discard $vcl; done',
    },
    {
      kind: 'add',
      name: 'a backend with a probe',
      change: { main: main(`${PROBED}${TWO}sub vcl_backend_fetch { set bereq.backend = web; }`) },
    },
    {
      kind: 'change',
      name: 'a VCL that takes over 5 seconds to compile',
      before: `timeout 20 sh -c 'until varnishadm backend.list | grep -q "web .* 1/1 "; do sleep 0.2; done'
        printf '%s\\n' '#!/bin/sh' 'sleep 7' 'exec /usr/bin/*-linux-gnu-gcc-[0-9]* "$@"' >/srv/slow-cc
        chmod 755 /srv/slow-cc
        varnishadm param.set cc_command '"/srv/slow-cc -fpic -shared -o %o %s"'`,
      change: { main: main(PROBED + NEEDS_BACKEND + TWO + answer('/new', 'new')) },
      serves: 'two new other',
      after: `varnishadm param.reset cc_command; [ -z "$(varnishlog -d -q 'RespStatus == 503 and ReqURL eq "/"')" ]`,
    },
    { kind: 'bad', name: 'a syntax error', change: { main: main('bogus;') }, says: /bogus/ },
    { kind: 'bad', name: 'a syntax error in an included file', change: { site: 'bogus;\n' }, says: /bogus/ },
    {
      kind: 'rollback',
      name: 'a `vcl_init` that fails',
      change: { main: main('sub vcl_init { return (fail); }') },
      says: /Failed initialization/,
    },
    {
      kind: 'rollback',
      name: 'an answer that fails the probe',
      change: { main: main(answer('/', 'down', 503)) },
    },
  ],
});

export default (suite: Suite): Trials =>
  suite === 'sid' ? trials('vinyl-cache', 'vinyld') : trials('varnish', 'varnishd');
