// Of all connections, only those of webhooks with https follow the variables for HTTP proxies.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { Daemon, directoryWith, runConfetctl } from '../../support/daemon.ts';
import { Certificates } from '../../unit/server/certificates.ts';

async function listen(server: http.Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test.each(['http', 'https'])('a proxy with %s gets only the tunnels of webhooks', async (scheme) => {
  const certificates = await Certificates.create();
  onTestFinished(() => certificates.remove());
  const ca = await certificates.authority('ca');
  const identity = async (name: string, host: string) => {
    const { certFile, keyFile } = await certificates.issue(name, ca, host);
    return { cert: readFileSync(certFile), key: readFileSync(keyFile) };
  };
  const received: string[] = [];
  const receive: http.RequestListener = ({ url, headers }, response) => {
    received.push(`${url}${headers['proxy-authorization'] ?? ''}${headers.authorization ?? ''}`);
    response.end();
  };
  const receiver = https.createServer(await identity('far', 'DNS:far.invalid'), receive);
  await listen(receiver);
  const { port } = receiver.address() as AddressInfo;
  const local = await identity('local', 'IP:127.0.0.1');
  const proxy: http.Server = scheme === 'http' ? http.createServer() : https.createServer(local);
  const tunnels = new Set<string | undefined>();
  proxy.on('request', receive).on('connect', ({ url, headers }, socket) => {
    tunnels.add(url);
    socket.on('error', () => {});
    if (url?.endsWith('.invalid:443') && headers['proxy-authorization'] === `Basic ${btoa('ann:hunter@2')}`)
      socket.write('HTTP/1.1 200 OK\r\n\r\n', () =>
        pipeline(socket, connect(port, '127.0.0.1'), socket, () => {}),
      );
    else socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  const address = await listen(proxy);
  const names = ['http_proxy', 'https_proxy', 'grpc_proxy', 'HTTP_PROXY', 'HTTPS_PROXY'];
  const env = {
    ...Object.fromEntries(names.map((name) => [name, `${scheme}://ann:hunter%402@${address}`])),
    no_proxy: '',
    NO_PROXY: '',
    NODE_USE_ENV_PROXY: '1',
    SSL_CERT_FILE: ca.certFile,
  };
  const hooks = [
    ['/good', 'https://far.invalid/far'],
    ['/good', `https://${await listen(https.createServer(local, receive))}/loopback`],
    ['/good', `http://${await listen(http.createServer(receive))}/plain`],
    ['/forbidden', 'https://far.invalid:8443'],
    ['/impostor', 'https://other.invalid'],
  ].map(([key, url]) => `[[hook]]\nkeys = ["${key}"]\nurl = "${url}"\n`);
  const confdir = directoryWith({ 'conf.d/a.toml': hooks.join('') });
  const daemon = await Daemon.start({ args: ['--confdir', confdir], env });
  onTestFinished(async () => {
    await daemon.kill();
  });
  const flags = ['--endpoints', daemon.endpoint, '--dial-timeout=30s', '--command-timeout=30s'];
  const put = (key: string) => runConfetctl([...flags, 'put', '--wait', key, 'v'], { env });

  expect(await put('/good')).toMatchObject({ code: 0, stderr: '' });
  for (const [key, reason] of [
    ['/forbidden', 'status 403'],
    ['/impostor', 'altnames'],
  ] as const) {
    const { code, stdout, stderr } = await put(key);
    expect(code).toBe(1);
    expect(stdout + stderr).toMatch(new RegExp(`through the proxy ${scheme}://${address}: .*${reason}`));
    expect(stdout + stderr + daemon.process.output).not.toContain('hunter');
  }
  expect(received.sort()).toEqual(['/far', '/loopback', '/plain']);
  expect([...tunnels]).toEqual(['far.invalid:443', 'far.invalid:8443', 'other.invalid:443']);
});
