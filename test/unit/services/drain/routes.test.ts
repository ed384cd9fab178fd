import { expect, test } from 'vitest';
import { Resolver, Targets } from '../../../../src/services/drain/targets.ts';
import { parseCommandLine } from '../../../../src/services/drivers/haproxy/configuration/command-line.ts';
import { ConfigurationReader } from '../../../../src/services/drivers/haproxy/configuration/configuration.ts';
import { Connector } from '../../../../src/services/drivers/haproxy/runtime/connection.ts';
import { readRouting } from '../../../../src/services/drivers/haproxy/runtime/routing.ts';
import { readConfiguration } from '../../../../src/services/drivers/nginx/configuration.ts';
import { FileCache, Snapshot } from '../../../../src/services/drivers/nginx/files.ts';
import { findRoutes, ROUTING } from '../../../../src/services/drivers/nginx/routing.ts';
import type { ServiceSpec } from '../../../../src/services/types.ts';
import { SimulatedHost } from '../simulated-host.ts';

const { signal } = new AbortController();
const targetsOn = (host: SimulatedHost) => new Targets([{ host: '127.0.0.1', port: 80 }], new Resolver(host));

async function nginxRoutes(http: string, files: Record<string, string> = {}): Promise<string> {
  const host = new SimulatedHost();
  host.texts.set('/nginx.conf', `http { ${http} }`);
  for (const [path, text] of Object.entries(files)) host.texts.set(path, text);
  const snapshot = new Snapshot(host, new FileCache(host, ROUTING));
  const configuration = await host.finish(readConfiguration('/nginx.conf', snapshot, new Map()));
  return (await host.finish(findRoutes(configuration, targetsOn(host), host.clock))).join();
}

const PASS = 'proxy_pass in /nginx.conf';
const BLUE = 'upstream blue { server 127.0.0.1:80; }';

test.each([
  [`${BLUE} server { location / { proxy_pass http://Blue/a; } }`, 'upstream blue'],
  [`${BLUE} upstream green { } server { proxy_pass http://green; }`, ''],
  [`${BLUE} server { proxy_pass http://green$request_uri; proxy_pass http://b/$other; }`, ''],
  [`${BLUE} map $host $color { hostnames; default green; } server { proxy_pass http://$color; }`, ''],
  [
    `${BLUE} map $host $color { default green; a $other; } server { set $other blue; proxy_pass http://$color; }`,
    'upstream blue',
  ],
  [`${BLUE} split_clients $uri $color { 1% blue; * green; } server { grpc_pass $color; }`, 'upstream blue'],
  [`${BLUE} server { proxy_pass http://$arg_color; }`, 'upstream blue'],
  [`${BLUE} server { set $a $a; proxy_pass http://$a; }`, 'upstream blue'],
  ['upstream a { server localhost backup; } server { fastcgi_pass a; }', 'upstream a'],
  ['upstream a { server [::ffff:127.0.0.1]:80; } server { proxy_pass a; }', 'upstream a'],
  [
    'upstream a { server 127.0.0.1:80 down; server 127.0.0.1:81; server unix:/a; } server { proxy_pass a; }',
    '',
  ],
  // As observed with nginx 1.31.1.
  ['upstream a { ip_hash; server 127.0.0.1:80 drain; } server { proxy_pass a; }', ''],
  [
    'upstream a { server 127.0.0.1:80 drain; sticky cookie id; } server { proxy_pass a; }',
    'upstream a (its sticky sessions ignore drain)',
  ],
  ['server { proxy_pass http://127.0.0.1:80$is_args; }', PASS],
  ['server { proxy_pass https://127.0.0.1; }', ''],
])('nginx: %s', async (http, routes) => {
  expect(await nginxRoutes(http)).toBe(routes);
});

test("the servers of nginx's own name server can't be observed", async () => {
  await expect(
    nginxRoutes('upstream a { server web.internal resolve; } server { proxy_pass a; }'),
  ).rejects.toThrow('name server');
});

const TO_VARIABLES = 'proxy_pass http://$h:$p;';
const sets = (host: number, port: number): string => `set $h 127.0.0.${host}; set $p ${port};`;
const repeat = (count: number, text: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => text(index)).join('\n');

// The drained server is `sets(1, 80)`.
test.each([
  [`${sets(1, 80)} location / { proxy_pass $scheme://$h:$p$request_uri; }`, PASS],
  [`location / { ${TO_VARIABLES} } ${sets(1, 80)}`, PASS],
  [`${sets(1, 81)} ${TO_VARIABLES} } server { ${sets(2, 80)} ${TO_VARIABLES}`, ''],
  [`location /a { ${sets(1, 81)} ${TO_VARIABLES} } location /b { ${sets(2, 80)} ${TO_VARIABLES} }`, ''],
  [`${sets(1, 81)} location /a { ${TO_VARIABLES} } location /b { ${sets(2, 80)} ${TO_VARIABLES} }`, ''],
  [`${sets(1, 80)} location / { set $p 81; ${TO_VARIABLES} }`, ''],
  [`${sets(1, 80)} location / { if ($a) { set $p 81; } ${TO_VARIABLES} }`, PASS],
  [`${sets(1, 80)} location / { if ($a) { break; } set $p 81; ${TO_VARIABLES} }`, PASS],
  [`${sets(1, 80)} location / { set $old $p; set $p 81; proxy_pass http://$h:$old; }`, PASS],
  [`${sets(1, 81)} location / { set $p 80; try_files a @b; } location @b { ${TO_VARIABLES} }`, PASS],
  [`${sets(1, 81)} location / { set $p 80; rewrite ^ /b; } location /b { ${TO_VARIABLES} }`, PASS],
  [`${sets(1, 80)} proxy_pass http://$m; } map $host $m { default $h:$p;`, PASS],
  [`set $v0 127.0.0.1; ${repeat(20, (at) => `set $v${at + 1} $v${at};`)} proxy_pass http://$v20;`, PASS],
  ['location ~ (.*) { proxy_pass http://127.0.0.1$1; }', PASS],
  ['set $h stopped.internal; proxy_pass http://$h;', ''],
  ['proxy_pass http://other.internal:81; fastcgi_pass unix:/a; proxy_pass http://unix:/a:/b;', ''],
  ['include mime.types; include none/*.conf;', ''],
])('nginx: server { %s }', async (server, routes) => {
  expect(await nginxRoutes(`server { ${server} }`)).toBe(routes);
});

test('nginx: 2,000 sites can share a map of 2,000 servers', async () => {
  const map = `map $host $m { ${repeat(2_000, (at) => `s${at} 127.0.0.1:${at + 1};`)} }`;
  expect(await nginxRoutes(map + repeat(2_000, () => 'server { proxy_pass http://$m; }'))).toBe(PASS);
});

test('nginx: a list of networks of 10 MB is read', { timeout: 30_000 }, async () => {
  const files = { '/networks': '2001:db8:aaaa:bbbb:cccc:dddd::/96 127.0.0.1;\n'.repeat(230_000) };
  expect(await nginxRoutes('geo $m { include /networks; } server { proxy_pass http://$m; }', files)).toBe(
    PASS,
  );
});

test.each([
  ['include /php;', '/php: its syntax'],
  ['include /gone;', "/gone: it is included, but doesn't exist"],
  ['include [[:digit:]];', '/[[:digit:]]: character classes'],
  [
    'server { proxy_pass http://other.internal; }',
    `resolve other.internal, which may be the same server: see ${PASS}`,
  ],
  ['upstream a { server other.internal; } server { proxy_pass http://a; }', 'see upstream a'],
  ['map $host $m { default $m; } server { proxy_pass http://$m; }', `${PASS} have too many combinations`],
])('nginx: the routes of %j are unknown', async (http, message) => {
  await expect(nginxRoutes(http, { '/php': 'content_by_php_block { }' })).rejects.toThrow(message);
});

const SERVER = 'server a 127.0.0.1:80';

test.each([
  [`listen web\n${SERVER} backup`, 'backend web'],
  ['listen web\nserver a localhost', 'backend web'],
  [`listen web\n${SERVER} weight 0\n${SERVER} disabled\nserver b /a.sock`, ''],
  [
    `defaults\ncookie id insert\nlisten web\n${SERVER} weight 0`,
    'backend web (its persistence ignores the weight)',
  ],
  [`frontend f\ndefault_backend green\nbackend blue\n${SERVER}`, ''],
  [`frontend f\nuse_backend blue if { path /a }\nbackend blue\n${SERVER}`, 'backend blue'],
  [`frontend f\nuse_backend blue if TRUE\nbackend blue\ndisabled\n${SERVER}`, ''],
  [`frontend f\ndisabled\ndefault_backend blue\nbackend blue\n${SERVER}`, ''],
  [`frontend f\ndefault_backend blue\ndefaults\ndisabled\nbackend blue\n${SERVER}`, ''],
  [
    `defaults\ndisabled\ndefault_backend blue\nfrontend f\nenabled\nbackend blue\nenabled\n${SERVER}`,
    'backend blue',
  ],
  [`listen web\ndisabled\n${SERVER}`, ''],
  [`listen web\n.if defined(A)\ndisabled\n.endif\n${SERVER}`, 'backend web'],
  [`listen web\ndisabled\n.if defined(A)\nenabled\n.endif\n${SERVER}`, 'backend web'],
  [`frontend f\nuse_backend %[req.hdr(color)]\nbackend blue\n${SERVER}`, 'backend blue'],
  [`frontend f\nuse_backend %[str(active),map(/colors.map)]\nbackend blue\n${SERVER}`, ''],
  [`frontend f\nuse_backend %[str(active),map(/colors.map)]\nbackend green\n${SERVER}`, 'backend green'],
  [`frontend f\nuse_backend %[str(active),map(/colors.map,blue)]\nbackend blue\n${SERVER}`, 'backend blue'],
])('HAProxy without a socket: %j', async (text, routes) => {
  const host = new SimulatedHost();
  host.texts.set('/haproxy.cfg', text).set('/colors.map', '# was blue\nactive green\n');
  const invocation = {
    files: ['/haproxy.cfg'],
    isRunning: true,
    root: '',
    directory: '/',
    rejectsWarnings: false,
    pidFile: undefined,
  };
  const configuration = await new ConfigurationReader(host).read(invocation, []);
  const query = { spec: {} as ServiceSpec, main: host.start('haproxy'), targets: targetsOn(host) };
  const deps = { os: host, connector: new Connector('/none', host) };
  expect((await host.finish(readRouting(query, configuration, deps, signal))).routes.join()).toBe(routes);
});

test('a stats socket without `level admin` tells which servers are down', async () => {
  const host = new SimulatedHost();
  const main = host.start('haproxy');
  host.texts.set('/haproxy.cfg', 'global\nstats socket /stats\nlisten web\nserver b 10.0.0.2:81 check');
  host.unixSockets.set('/stats', (command) =>
    command.startsWith('show servers')
      ? '1\n# be_id be_name srv_addr srv_port srv_uweight srv_op_state\n1 web 10.0.0.2 81 1 0'
      : `Pid: ${main.pid}`,
  );
  const invocation = {
    ...parseCommandLine('haproxy -f /haproxy.cfg'),
    isRunning: true,
    root: '',
    directory: '/',
  };
  const configuration = await new ConfigurationReader(host).read(invocation, []);
  const query = { spec: {} as ServiceSpec, main, targets: targetsOn(host), backends: ['web'] };
  const deps = { os: host, connector: new Connector('/none', host) };
  expect((await host.finish(readRouting(query, configuration, deps, signal))).downBackends).toEqual(['web']);
});
