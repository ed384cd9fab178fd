import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Child, run } from '../../support/child.ts';
import { claimPort, eventually, runConfetctl, scratch, spawnConfetd } from '../../support/daemon.ts';
import { EXPOSED_PORT } from '../../support/messages.ts';
import { peer, peers } from '../../support/peers.ts';
import { KINDS, type Kind, output, spawnEtcdctl } from './servers.ts';

const CURL = ['-qskN', '--noproxy', '*'];

/** Returns the body of the response, followed by its status code and HTTP version. */
async function curl(...args: readonly string[]): Promise<string> {
  return (await run('curl', [...CURL, '-w', ' %{http_code} HTTP/%{http_version}', ...args])).stdout;
}

/** Starts a member or a proxy, which keeps its data in `cwd`. */
function spawnServer(kind: Kind, cwd: string, ...flags: readonly string[]): Child {
  if (kind === 'confetd') return spawnConfetd(['--no-render', ...flags], { cwd });
  return new Child(peer('etcd') ?? 'etcd', flags, { cwd });
}

function healthy(server: Child, ...curlArgs: readonly string[]): Promise<void> {
  return eventually(async () => expect(await curl(...curlArgs)).toContain('"health":"true"'), {
    what: () => server.output,
  });
}

/** Expects that a put and a watch of the JSON gateway work over HTTP/2. */
async function expectGateway(url: string): Promise<void> {
  const watch = new Child('curl', [
    ...CURL,
    '--http2',
    '-i',
    `${url}/v3/watch`,
    '-d',
    '{"create_request":{"key":"aA=="}}',
  ]);
  await watch.printed('"created":true');
  expect(await curl('--http2', `${url}/v3/kv/put`, '-d', '{"key":"aA==","value":"bmV3"}')).toMatch(
    / 200 HTTP\/2$/,
  );
  await watch.printed('"value":"bmV3"');
  expect(watch.stdout).toMatch(/^HTTP\/2 200/);
  await watch.end('SIGKILL');
}

/** For each reverse proxy: its arguments before the name of the configuration file, and that file. */
const REVERSE_PROXIES = {
  haproxy: {
    args: ['-db', '-f'],
    config: (port: number, to: string) => `
listen store
  mode http
  bind 127.0.0.1:${port} proto h2
  server s ${to} ssl verify none alpn h2,http/1.1
`,
  },
  caddy: {
    args: ['run', '--adapter', 'caddyfile', '--config'],
    config: (port: number, to: string) => `
{
  admin off
  servers {
    protocols h1 h2c
  }
}
http://:${port} {
  bind 127.0.0.1
  reverse_proxy https://${to} {
    transport http {
      tls_insecure_skip_verify
    }
  }
}
`,
  },
};

describe.skipIf(!peers('etcdctl')).each(KINDS)('the TLS ports of %s', (kind) => {
  let server: Child;
  let endpoint: string;
  let url: string;
  let peerUrl: string;
  beforeAll(async () => {
    endpoint = `127.0.0.1:${await claimPort()}`;
    url = `https://${endpoint}`;
    peerUrl = `https://127.0.0.1:${await claimPort()}`;
    server = spawnServer(
      kind,
      scratch(),
      ...['--auto-tls', '--listen-client-urls', url, '--advertise-client-urls', url],
      ...['--peer-auto-tls', '--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--initial-cluster', `default=${peerUrl}`],
    );
    await healthy(server, `${url}/health`);
  });
  afterAll(() => server.end('SIGKILL'));

  test('serve the HTTP API over HTTP/2 to clients that offer it, and over HTTP/1.1 to others', async () => {
    for (const path of ['/version', '/health', '/metrics'])
      expect(await curl('--http2', url + path), path).toMatch(/ 200 HTTP\/2$/);
    expect(await curl('--http2', `${url}/missing`)).toBe('404 page not found\n 404 HTTP/2');
    expect(await curl('--http1.1', `${url}/version`)).toMatch(/ 200 HTTP\/1\.1$/);
    await expectGateway(url);
  });

  test.for(['haproxy', 'caddy'] as const)('serve gRPC and HTTP behind %s', async (name, { skip }) => {
    const program = peer(name) ?? skip();
    const [port, home] = [await claimPort(), scratch()];
    const { args, config } = REVERSE_PROXIES[name];
    writeFileSync(join(home, 'config'), config(port, endpoint));
    const env = { XDG_CONFIG_HOME: home, XDG_DATA_HOME: home };
    const proxy = new Child(program, [...args, join(home, 'config')], { env });
    onTestFinished(async () => {
      await proxy.end('SIGKILL');
    });
    const proxied = { kind, endpoint: `127.0.0.1:${port}` };
    await healthy(proxy, '--http2-prior-knowledge', `http://${proxied.endpoint}/health`);
    const watch = spawnEtcdctl(proxied, 'watch', name, '--rev', '1');
    expect(await output(proxied, 'put', name, 'forwarded')).toBe('OK\n');
    await watch.printed('forwarded');
    await watch.end('SIGKILL');
  });

  test.runIf(kind === 'confetd')(
    'serve the v2 API and the page over HTTP/2, also through --proxy',
    async () => {
      const proxyUrl = `https://127.0.0.1:${await claimPort()}`;
      const proxy = spawnServer(
        kind,
        scratch(),
        ...['--proxy', 'on', '--auto-tls', '--peer-auto-tls', '--listen-client-urls', proxyUrl],
        ...['--initial-cluster', `default=${peerUrl}`],
      );
      await healthy(proxy, `${proxyUrl}/health`);
      await expectGateway(proxyUrl);
      for (const base of [url, proxyUrl]) {
        expect(await curl('--http2', `${base}/ui`)).toMatch(/<html.* 200 HTTP\/2$/s);
        const watch = new Child('curl', [...CURL, '--http2', '-v', `${base}/v2/keys/k?wait=true`]);
        await watch.until(() => watch.stderr.includes('HTTP/2 200'), 'the headers');
        // With this header, curl sends no length.
        const put = ['-XPUT', '-H', 'Transfer-Encoding: chunked', '-d', 'value=two'];
        expect(await curl('--http2', `${base}/v2/keys/k`, ...put)).toMatch(
          /"value":"two".* 20[01] HTTP\/2$/s,
        );
        expect(await watch.exited).toMatchObject({ code: 0 });
        expect(watch.stdout).toContain('"value":"two"');
      }
      expect(await proxy.end('SIGTERM')).toMatchObject({ code: 0 });
    },
  );
});

describe.skipIf(!peers('etcdctl')).each(KINDS)('the listen URLs of %s', (kind) => {
  /** Runs etcdctl and confetctl in `cwd`, and returns what both print. */
  async function put(cwd: string, endpoint: string): Promise<readonly string[]> {
    const tls = /^(https|unixs):/.test(endpoint) ? ['--insecure-skip-tls-verify'] : [];
    const args = [
      '--endpoints',
      endpoint,
      '--command-timeout',
      '30s',
      '--dial-timeout',
      '30s',
      ...tls,
      'put',
      'a',
      'b',
    ];
    const results = [await run(peer('etcdctl') ?? '', args, { cwd }), await runConfetctl(args, { cwd })];
    return results.map(({ stdout, stderr }) => stdout + stderr);
  }

  test('may have http:// and https:// on one port, and Unix sockets', async () => {
    const cwd = scratch();
    const [address, metrics] = [`127.0.0.1:${await claimPort()}`, `https://127.0.0.1:${await claimPort()}`];
    const urls = [`http://${address}`, `https://${address}`, 'unix://localhost:2379', `unixs://${cwd}/tls`];
    const server = spawnServer(
      kind,
      cwd,
      ...[
        '--auto-tls',
        '--listen-client-urls',
        urls.join(),
        '--advertise-client-urls',
        'unix://localhost:2379',
      ],
      ...[
        '--listen-peer-urls',
        'unix://localhost:2380',
        '--listen-metrics-urls',
        `${metrics},unix://localhost:2381`,
      ],
    );
    await healthy(server, '--unix-socket', join(cwd, 'tls'), 'https://localhost/health');
    for (const url of [...urls, 'unix:localhost:2379'])
      expect(await put(cwd, url), url).toEqual(['OK\n', 'OK\n']);
    expect(await curl(`http://${address}/version`)).toMatch(/ 200 HTTP\/1\.1$/);
    for (const version of ['1.1', '2'])
      expect(await curl(`--http${version}`, `https://${address}/version`)).toContain(` 200 HTTP/${version}`);
    await healthy(server, '--unix-socket', join(cwd, 'localhost:2381'), 'http://localhost/health');
    expect(await curl('--http2', `${metrics}/metrics`)).toContain(
      kind === 'etcd' ? ' 200 HTTP/2' : ' 200 HTTP/1.1',
    );
    expect(server.output).not.toContain(EXPOSED_PORT);
    await server.end('SIGTERM');
  });

  test('may be Unix sockets between members, also after one was killed', async () => {
    const cwd = scratch();
    const peerUrls = { a: 'unix://localhost:1', b: 'unixs://localhost:2' };
    const start = (name: 'a' | 'b') =>
      spawnServer(
        kind,
        cwd,
        ...['--name', name, '--data-dir', name, '--initial-cluster', `a=${peerUrls.a},b=${peerUrls.b}`],
        ...['--listen-client-urls', `unix://${name}:1`, '--advertise-client-urls', `unix://${name}:1`],
        ...[
          '--peer-auto-tls',
          '--listen-peer-urls',
          peerUrls[name],
          '--initial-advertise-peer-urls',
          peerUrls[name],
        ],
      );
    const isHealthy = (server: Child) =>
      healthy(server, '--unix-socket', join(cwd, 'b:1'), 'http://localhost/health');
    const [a, b] = [start('a'), start('b')];
    await isHealthy(b);
    await b.end('SIGKILL');
    const restarted = start('b');
    await isHealthy(restarted);
    expect(await put(cwd, 'unix://a:1')).toEqual(['OK\n', 'OK\n']);
    await Promise.all([a.end('SIGKILL'), restarted.end('SIGKILL')]);
  });
});
