import { expect, test } from 'vitest';
import { Resolver, Targets } from '../../../../../src/render/service/drain/targets.js';
import { parseCommandLine } from '../../../../../src/render/service/drivers/haproxy/configuration/command-line.js';
import { ConfigurationReader } from '../../../../../src/render/service/drivers/haproxy/configuration/configuration.js';
import { Connector } from '../../../../../src/render/service/drivers/haproxy/runtime/connection.js';
import { readRouting } from '../../../../../src/render/service/drivers/haproxy/runtime/routing.js';
import { readConfiguration } from '../../../../../src/render/service/drivers/nginx/configuration.js';
import { FileCache, Snapshot } from '../../../../../src/render/service/drivers/nginx/files.js';
import { findRoutes } from '../../../../../src/render/service/drivers/nginx/routing.js';
import type { ServiceSpec } from '../../../../../src/render/service/types.js';
import { SimulatedHost } from '../simulated-host.js';

const { signal } = new AbortController();
const targetsOn = (host: SimulatedHost) => new Targets([{ host: '127.0.0.1', port: 80 }], new Resolver(host));

async function nginxRoutes(http: string): Promise<string> {
  const host = new SimulatedHost();
  host.texts.set('/nginx.conf', `http { ${http} }`);
  const snapshot = new Snapshot(host, new FileCache(host, /^/));
  const configuration = await host.finish(readConfiguration('/nginx.conf', snapshot, new Map()));
  return (await findRoutes(configuration, targetsOn(host))).join();
}

const BLUE = 'upstream blue { server 127.0.0.1:80; }';

test.each([
  [`${BLUE} server { location / { proxy_pass http://Blue/a; } }`, 'upstream blue'],
  [`${BLUE} proxy_pass http://green;`, ''],
  [`${BLUE} proxy_pass http://green$request_uri; proxy_pass http://b/$other;`, ''],
  [`${BLUE} map $host $color { hostnames; default green; } proxy_pass http://$color;`, ''],
  [
    `${BLUE} map $host $color { default green; a $other; } set $other blue; proxy_pass http://$color;`,
    'upstream blue',
  ],
  [`${BLUE} split_clients $uri $color { 1% blue; * green; } grpc_pass $color;`, 'upstream blue'],
  [`${BLUE} proxy_pass http://$arg_color;`, 'upstream blue'],
  [`${BLUE} set $a $a; proxy_pass http://$a;`, 'upstream blue'],
  ['upstream a { server localhost backup; } fastcgi_pass a;', 'upstream a'],
  ['upstream a { server [::ffff:127.0.0.1]:80; } proxy_pass a;', 'upstream a'],
  ['upstream a { server 127.0.0.1:80 down; server 127.0.0.1:81; server unix:/a; } proxy_pass a;', ''],
  // As observed with nginx 1.31.1.
  ['upstream a { ip_hash; server 127.0.0.1:80 drain; } proxy_pass a;', ''],
  [
    'upstream a { server 127.0.0.1:80 drain; sticky cookie id; } proxy_pass a;',
    'upstream a (its sticky sessions ignore drain)',
  ],
  ['proxy_pass http://127.0.0.1:80$is_args;', 'proxy_pass'],
  ['proxy_pass https://127.0.0.1;', ''],
])('nginx: %s', async (http, routes) => {
  expect(await nginxRoutes(http)).toBe(routes);
});

test("the servers of nginx's own name server can't be observed", async () => {
  await expect(nginxRoutes('upstream a { server web.internal resolve; } proxy_pass a;')).rejects.toThrow(
    'name server',
  );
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
