import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { enforceBrowserPolicy, listedHosts, ownHosts } from '../../../../src/server/http/browser-policy.ts';
import type { HttpHandler } from '../../../../src/server/http/messages.ts';
import { Certificates } from '../certificates.ts';
import { Harness } from '../harness.ts';
import { ProxyHarness } from '../proxy/harness.ts';

const browsers = { hosts: listedHosts(['good.example', '127.0.0.1', '::1']) };

/** The status and the text of the response to a request with this header `Host`. */
async function requestWithHost(url: string, host: string): Promise<[number | undefined, string]> {
  const { get } = url.startsWith('https:') ? https : http;
  const request = get(url, { headers: { host }, rejectUnauthorized: false, agent: false });
  const [response] = (await once(request, 'response')) as [http.IncomingMessage];
  let body = '';
  for await (const chunk of response.setEncoding('utf8')) body += chunk;
  return [response.statusCode, body];
}

const handler: HttpHandler = (_request, response) => response.end('served');

async function statusByHost(server: http.Server, scheme: string, hosts: readonly string[]) {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const statuses = await Promise.all(
    hosts.map(async (host) => [host, (await requestWithHost(url, host))[0]]),
  );
  server.close();
  return Object.fromEntries(statuses);
}

test('without TLS, requests are only served for the given host names, as in etcd', async () => {
  const server = http.createServer(enforceBrowserPolicy(handler, browsers));
  const hosts = ['good.example', 'good.example:99', '127.0.0.1:2379', '[::1]:2379', '[::1]'];
  const others = ['evil.example', 'evil.example:2379', 'localhost', 'sub.good.example', '127.0.0.2'];
  expect(await statusByHost(server, 'http', [...hosts, ...others])).toEqual({
    ...Object.fromEntries(hosts.map((host) => [host, 200])),
    ...Object.fromEntries(others.map((host) => [host, 421])),
  });
});

test('by default, only hosts that no web site can own are served', async () => {
  const server = http.createServer(enforceBrowserPolicy(handler, { hosts: ownHosts(['Web1.example.com']) }));
  const hosts = [
    '10.0.0.1:2379',
    '[fe80::1]:1',
    '[::ffff:1.2.3.4]',
    'etcd:2379',
    'LOCALHOST.',
    'confetd.default.svc:2379',
    'confetd-0.members.shop.SVC.cluster.local.:2379',
    'web1.EXAMPLE.com.:1',
  ];
  const others = [
    'evil.example',
    'evil.',
    'confetd.app',
    'confetd.default.svc.example',
    'confetd.default.svc.cluster.local.example',
    '10.0.0.1.evil.example',
    'web1.example.com.evil.example',
    'a:1@b.c',
  ];
  expect(await statusByHost(server, 'http', [...hosts, ...others])).toEqual({
    ...Object.fromEntries(hosts.map((host) => [host, 200])),
    ...Object.fromEntries(others.map((host) => [host, 421])),
  });
});

test('any host is served over TLS, or if * is listed', async () => {
  const certificates = await Certificates.create();
  const { certFile, keyFile } = await certificates.authority('ca');
  const tls = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
  const server = https.createServer(tls, enforceBrowserPolicy(handler, browsers));
  expect(await statusByHost(server, 'https', ['evil.example'])).toEqual({ 'evil.example': 200 });
  await certificates.remove();
  for (const hosts of [['*'], ['a', '*']]) expect(listedHosts(hosts)('evil.example')).toBe(true);
});

test('members and proxies name the flag that allows a host', async () => {
  const member = await Harness.start({ browsers });
  const proxy = await ProxyHarness.start([member.url], { browsers });
  for (const { url } of [member, proxy]) {
    for (const path of ['/version', '/v2/keys/a', '/v3/kv/range', '/ui', '/none']) {
      const [status, text] = await requestWithHost(url + path, 'evil.example:1');
      expect([status, text]).toEqual([421, expect.stringMatching(/"evil\.example" .* --host-whitelist\n$/)]);
    }
  }
  expect((await requestWithHost(`${member.url}/version`, 'good.example'))[0]).toBe(200);
  await proxy.stop();
  await member.stop();
});
