// What a drain waits for, and what it doesn't. TEST_HAPROXY names another build of HAProxy.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { RunningCommand } from '../../support/confetctl.ts';
import { Daemon, eventually, writeFiles } from '../../support/daemon.ts';
import { SERVERS_UPDATED } from '../../support/messages.ts';
import { peers } from '../../support/peers.ts';
import { responseOf } from '../services/load.ts';
import { Backend, Balancer } from './balancers.ts';

const WAITING = "1 request that it hasn't passed on yet";
const POST = 'POST / HTTP/1.1\r\nhost: a\r\nconnection: close\r\ncontent-length: 4\r\n\r\nbody';
const HTTP2_HOST = '127.0.0.2';

/** `/web/active` selects the servers `/web/blue/*` or `/web/green/*`. Requests for `/hold` go to `/web/other`. */
const TEMPLATES = {
  nginx: ({ directory, port }: Balancer) => `pid ${directory}/pid;
error_log ${directory}/log;
events {}
http {
  access_log off;
  ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${directory}/${name};`).join(' ')}
  upstream blue { server 127.0.0.1:1 down; {{range getvs "/web/blue/*"}}server {{.}};{{end}} keepalive 8; }
  upstream green { server 127.0.0.1:1 down; {{range getvs "/web/green/*"}}server {{.}};{{end}} keepalive 8; }
  server {
    listen 127.0.0.1:${port};
    listen ${HTTP2_HOST}:${port} http2;
    proxy_http_version 1.1; proxy_set_header connection ""; proxy_read_timeout 1h;
    client_header_timeout 1h; client_body_timeout 1h;
    location / { proxy_pass http://{{getv "/web/active" "blue"}}; }
    location /hold { proxy_pass http://{{getv "/web/other"}}; }
  }
}
`,
  haproxy: ({ port }: Balancer) => `${HAPROXY_DEFAULTS}
frontend web
  bind 127.0.0.1:${port},${HTTP2_HOST}:${port}
  use_backend other if { path /hold }
  default_backend {{getv "/web/active" "blue"}}
${HAPROXY_BACKENDS}`,
};
const HAPROXY_DEFAULTS = `defaults
  mode http
  http-reuse always
  timeout connect 1h
  timeout client 1h
  timeout server 1h`;
const HAPROXY_BACKENDS = `backend other
  server other {{getv "/web/other"}}
${['blue', 'green']
  .map(
    (color) => `backend ${color}
  option http-buffer-request
{{range gets "/web/${color}/*"}}  server {{base .Key}} {{.Value}} pool-purge-delay 1h
{{end}}`,
  )
  .join('')}`;

interface Options {
  readonly hasSocket?: boolean;
  /** Replace those of the configuration directory. */
  readonly files?: (balancer: Balancer) => Record<string, string>;
}

/** A daemon and a load balancer, which sends requests to `blue`. */
async function host(name: Balancer['name'], { hasSocket = true, files }: Options = {}) {
  const balancer = await Balancer.create(name);
  const [blue, green, other] = [await Backend.start(), await Backend.start(), await Backend.start()];
  const { directory, port } = balancer;
  writeFiles(directory, { 'templates/web.tmpl': TEMPLATES[name](balancer), ...files?.(balancer) });
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  await daemon.confetctl('put', '/web/other', other.address);
  await daemon.confetctl('put', '/web/green/a', green.address);
  const succeeds = async (...args: string[]) => {
    const { code, stdout, stderr } = await daemon.confetctl(...args);
    expect(code, stdout + stderr).toBe(0);
  };
  await succeeds('put', '--wait', '/web/blue/a', blue.address);
  const { pid } = await balancer.start({ hasSocket });

  return {
    pid,
    balancer,
    blue,
    green,
    other,
    succeeds,
    begin: (...args: string[]) => new RunningCommand(['--endpoints', daemon.endpoint, ...args]),
    daemon,
    /** Sends the first bytes of a request, and returns the function that sends the rest and reads the status. */
    beginRequest: async (bytes: number) => {
      const socket = connect(port, '127.0.0.1');
      onTestFinished(() => void socket.destroy());
      const response = responseOf(socket);
      await once(socket, 'connect');
      socket.write(POST.slice(0, bytes));
      // Connections are accepted in order.
      await balancer.get('/');
      return async () => {
        socket.write(POST.slice(bytes));
        return (await response).slice(0, 12);
      };
    },
    /** A connection with so many requests that `other` holds. */
    http2: async (streams: number) => {
      const session = connectHttp2(`http://${HTTP2_HOST}:${port}`).on('error', () => {});
      onTestFinished(() => session.destroy());
      const total = other.held + streams;
      for (let count = 0; count < streams; count++)
        session.request({ ':path': '/hold' }).on('error', () => {});
      await eventually(() => expect(other.held).toBe(total));
      return session;
    },
  };
}

test.skipIf(!peers('haproxy'))(
  'a drain waits for the queue of a server that gets no new requests',
  async () => {
    const { balancer, blue, green, begin } = await host('haproxy', {
      files: ({ port }) => ({
        'templates/web.tmpl': `${HAPROXY_DEFAULTS}
listen web
  bind 127.0.0.1:${port}
  balance leastconn
  server a {{getv "/web/blue/a"}} maxconn 1 maxqueue 9
  server spare {{getv "/web/other"}} backup
`,
      }),
    });
    const command = (text: string) => responseOf(connect(`${balancer.directory}/socket`).end(`@1 ${text}\n`));
    await blue.hold(balancer);
    const queued = balancer.get('/');
    await eventually(async () => expect(await command('show stat')).toContain('\nweb,a,1,'));
    // The connection to blue keeps the only slot, so that nothing but the queue leads to green.
    await command(`set server web/a addr ${green.address.replace(':', ' port ')}`);
    await command('set server web/a weight 0');
    const drain = begin('wait', `--drain=${green.address}`);
    await drain.printedOnStderr(`haproxy has ${WAITING}`);
    blue.release();
    expect([await queued, (await drain.result).exitCode]).toEqual(['well', 0]);
  },
);

test.skipIf(!peers('haproxy')).each([
  ['waits for', 'maxconn 1', true],
  ['ignores', 'maxconn 1', false],
  ['ignores', '', true],
])(
  'a drain %s a silent current worker (servers with "%s", socket: %s)',
  async (expected, limit, hasSocket) => {
    const { pid, green, begin } = await host('haproxy', {
      hasSocket,
      files: ({ port }) => ({
        'templates/web.tmpl': `${HAPROXY_DEFAULTS}
listen web
  bind 127.0.0.1:${port}
  server a {{getv "/web/blue/a"}} ${limit}
  server b {{getv "/web/green/a"}} ${limit} disabled
`,
      }),
    });
    const worker = Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10);
    const resume = () => void process.kill(worker, 'SIGCONT');
    process.kill(worker, 'SIGSTOP');
    onTestFinished(resume);
    const drain = begin('wait', `--drain=${green.address}`);
    if (expected === 'waits for') await drain.printedOnStderr('may still be queued').then(resume);
    expect((await drain.result).exitCode).toBe(0);
  },
);

const BALANCERS = [
  ['nginx', {}],
  ['haproxy', {}],
  ['haproxy', { hasSocket: false }],
] as const;

describe.skipIf(!peers('nginx', 'haproxy'))('a request that has been accepted, but not passed on', () => {
  describe.each(BALANCERS)('%s %j', (name, options) => {
    test.each([
      ['a connection that has sent nothing', 0],
      ['an upload', POST.length - 2],
    ])('%s holds a switch up, unlike a long request to another server', async (_what, bytes) => {
      const { balancer, blue, other, begin, beginRequest } = await host(name, options);
      await other.hold(balancer);
      const finish = await beginRequest(bytes);
      // HAProxy's idle connection to blue would hold the drain up as well.
      if ('hasSocket' in options) blue.closeIdleConnections();
      const drain = begin('put', `--drain=${blue.address}`, '/web/active', 'green');
      await drain.printedOnStderr(`${name} has ${WAITING}`);
      const before = blue.requests;
      expect([await finish(), blue.requests]).toEqual(['HTTP/1.1 200', before + 1]);
      blue.closeIdleConnections();
      expect(await drain.result).toMatchObject({ exitCode: 0, stdout: expect.stringMatching(/drained\n$/) });
    });
  });

  describe.each(['nginx', 'haproxy'] as const)('%s', (name) => {
    test('the streams of an HTTP/2 client neither hide it, nor hold the drain up', async () => {
      const { blue, begin, beginRequest, http2 } = await host(name);
      await http2(3);
      // For nginx, only the time tells that these streams aren't the request of the next client.
      await setTimeout(200);
      const finish = await beginRequest(POST.length - 2);
      const drain = begin('put', `--drain=${blue.address}`, '/web/active', 'green');
      await drain.printedOnStderr(WAITING);
      expect([await finish(), (await drain.result).exitCode]).toEqual(['HTTP/1.1 200', 0]);
    });

    test('it counts as a stream of HTTP/2 beside a long request', async () => {
      const { blue, begin, http2 } = await host(name);
      const upload = (await http2(1)).request({ ':method': 'POST' });
      const sending = setInterval(() => upload.write('more'), 100);
      onTestFinished(() => clearInterval(sending));
      const drain = begin('put', `--drain=${blue.address}`, '/web/active', 'green');
      await drain.printedOnStderr(WAITING);
      clearInterval(sending);
      const [headers] = await once(upload.end().resume(), 'response');
      expect([headers[':status'], (await drain.result).exitCode]).toEqual([200, 0]);
    });

    test('it counts only in the workers that route to the server', async () => {
      const { blue, green, succeeds, begin, beginRequest } = await host(name);
      await succeeds('put', '--wait', '/web/active', 'green');
      const finish = await beginRequest(0);
      await succeeds('put', '--wait', '/web/active', 'blue');
      await succeeds('put', `--drain=${blue.address}`, '--timeout=20s', '/web/active', 'green');
      await succeeds('put', '--wait', '/web/active', 'blue');
      const drain = begin('wait', `--drain=${green.address}`);
      await drain.printedOnStderr(WAITING);
      expect([await finish(), (await drain.result).exitCode]).toEqual(['HTTP/1.1 200', 0]);
    });

    test('it still counts after a restart of confetd', async () => {
      const { blue, succeeds, begin, beginRequest, daemon } = await host(name);
      const finish = await beginRequest(0);
      await succeeds('put', '--wait', '/web/active', 'green');
      await daemon.stop();
      await daemon.restart();
      const drain = begin('wait', `--drain=${blue.address}`);
      await drain.printedOnStderr(WAITING);
      expect([await finish(), (await drain.result).exitCode]).toEqual(['HTTP/1.1 200', 0]);
    });
  });

  test('it holds up the removal of a server from nginx, but not of one that was added later', async () => {
    const { green, succeeds, begin, beginRequest } = await host('nginx');
    await succeeds('put', '--wait', '/web/green/b', '127.0.0.1:2');
    const finish = await beginRequest(POST.length - 2);
    await succeeds('put', '--wait', '/web/blue/b', green.address);
    await succeeds('del', '--drain', '--timeout=20s', '/web/blue/b');
    const drain = begin('del', '--drain', '/web/blue/a');
    await drain.printedOnStderr(WAITING);
    expect([await finish(), (await drain.result).exitCode]).toEqual(['HTTP/1.1 200', 0]);
  });

  test("it doesn't hold up a removal without a reload, after which HAProxy chooses another server", async () => {
    const { blue, green, succeeds, beginRequest } = await host('haproxy');
    await succeeds('put', '--wait', '/web/blue/b', green.address);
    const finish = await beginRequest(POST.length - 2);
    await succeeds('del', '--drain', '--timeout=20s', '/web/blue/a');
    const before = blue.requests;
    expect([await finish(), blue.requests]).toEqual(['HTTP/1.1 200', before]);
  });

  test('it holds up a switch through a map, once HAProxy has chosen its backend', async () => {
    const { blue, begin, beginRequest } = await host('haproxy', {
      files: ({ directory, port }) => ({
        'conf.d/map.toml': readFileSync(`${directory}/conf.d/web.toml`, 'utf8')
          .replace('web.tmpl', 'map.tmpl')
          .replace('/config"', '/color.map"')
          .replace('"main"', '"map"'),
        'templates/map.tmpl': 'active {{getv "/web/active" "blue"}}\n',
        'templates/web.tmpl': `${HAPROXY_DEFAULTS}
frontend web
  bind 127.0.0.1:${port}
  use_backend %[str(active),map(${directory}/color.map)]
${HAPROXY_BACKENDS}`,
      }),
    });
    const finish = await beginRequest(POST.length - 2);
    // This client's backend is chosen after the switch.
    await beginRequest(0);
    const drain = begin('put', `--drain=${blue.address}`, '/web/active', 'green');
    await drain.printedOnStderr(WAITING);
    expect([await finish(), (await drain.result).exitCode]).toEqual(['HTTP/1.1 200', 0]);
  });
});

test.skipIf(!peers('haproxy'))('a map value without its backend fails a strict change or drain', async () => {
  const { daemon, succeeds, green } = await host('haproxy', {
    files: ({ directory, port }) => ({
      'conf.d/map.toml': readFileSync(`${directory}/conf.d/web.toml`, 'utf8')
        .replace('web.tmpl', 'map.tmpl')
        .replace('/config"', '/color.map"')
        .replace('"main"', '"map"'),
      'templates/map.tmpl': 'old retired\nactive {{getv "/web/active" "blue"}}\n',
      'templates/web.tmpl': `${HAPROXY_DEFAULTS}
frontend web
  bind 127.0.0.1:${port}
  use_backend %[str(active),map(${directory}/color.map)]
{{range lsdir "/web"}}backend {{.}}
  server a {{getv (printf "/web/%s/a" .)}}
{{end}}`,
    }),
  });
  const lacks = async (backend: string, ...args: string[]) => {
    const { code, stdout, stderr } = await daemon.confetctl(...args, '--strict');
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining(`'${backend}',`)]);
  };
  await succeeds('put', '--wait', '/web/active', 'green');
  await lacks('bleu', 'put', '--wait', '/web/active', 'bleu');
  await succeeds('put', '--wait', '--strict', '/web/active', 'blue');
  await succeeds('del', '--prefix', '--drain', '--strict', '/web/green/');
  await succeeds('put', '--wait', '--strict', '/web/green/a', green.address);
  await lacks('blue', 'del', '--prefix', '--drain', '/web/blue/');
  await succeeds('put', '--wait', '--strict', '/web/active', 'green');
  expect((await daemon.confetctl('status', '--local')).stdout).not.toContain("'blue'");
});

describe.skipIf(!peers('haproxy'))("HAProxy's connections", () => {
  test("the idle pool of an old worker doesn't hold a drain up", async () => {
    const { balancer, blue, other, succeeds } = await host('haproxy');
    await other.hold(balancer);
    await Promise.all(Array.from({ length: 8 }, () => balancer.get('/')));
    await succeeds('put', `--drain=${blue.address}`, '--timeout=20s', '/web/active', 'green');
    expect(await blue.connections()).toBeGreaterThan(0);
  });

  test('a request counts for its address, also when that has moved to another name', async () => {
    const { balancer, blue, green, daemon, succeeds, begin } = await host('haproxy', {
      files: ({ port }) => ({
        'templates/web.tmpl': `${HAPROXY_DEFAULTS}
listen web
  mode tcp
  bind 127.0.0.1:${port}
{{range $i, $server := gets "/web/blue/*"}}  server srv{{$i}} {{$server.Value}}
{{end}}`,
      }),
    });
    await succeeds('put', '--wait', '/web/blue/0', '127.0.0.1:1 weight 0');
    await succeeds('put', '--wait', '/web/blue/b', `${green.address} weight 0`);
    const { result } = await blue.hold(balancer);
    // In TCP mode, no version is reloaded for this: blue moves from srv1 to srv0, and green to srv1.
    await succeeds('del', '--wait', '/web/blue/0');
    expect((await daemon.confetctl('why', '--local', `${balancer.directory}/config`)).stdout).toContain(
      SERVERS_UPDATED,
    );
    await succeeds('wait', `--drain=${green.address}`, '--timeout=20s');
    await succeeds('put', '--wait', '/web/blue/b', green.address);
    const drain = begin('put', '--drain', '/web/blue/a', `${blue.address} weight 0`);
    await drain.printedOnStderr('haproxy has 1 connection');
    blue.release();
    expect([await result, (await drain.result).exitCode]).toEqual(['done', 0]);
  });
});
