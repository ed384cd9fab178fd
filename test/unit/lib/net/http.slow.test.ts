import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import http, { type RequestListener } from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { HttpTransport, httpClient } from '../../../../src/lib/net/http.js';
import { createCertificate, generatePrivateKey, privateKeyPem } from '../../../../src/lib/net/x509.js';

const servers: http.Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) {
    server.close();
    server.closeAllConnections();
  }
});

async function serve(listener: (...call: Parameters<RequestListener>) => unknown): Promise<URL> {
  const server = http.createServer((...call) => void listener(...call)).listen(0, '127.0.0.1');
  servers.push(server);
  await once(server, 'listening');
  return new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
}

const get = (url: URL, timeoutMs = 30_000) => ({ method: 'GET', url, timeoutMs }) as const;
const forever = new AbortController().signal;

test('a form is sent again to where a redirect leads', async () => {
  const url = await serve(async (request, response) => {
    if (request.url === '/') {
      response.writeHead(307, { Location: '/next?a=1' }).end();
      return;
    }
    const body = (await request.toArray()).join('');
    response.writeHead(201, { 'X-Etcd-Index': 7 }).end(`${request.method} ${request.url} ${body}`);
  });
  const request = { ...get(url), method: 'PUT', form: { value: 'a=http://b' } } as const;
  expect(await httpClient()(request, forever)).toMatchObject({
    status: 201,
    headers: { 'x-etcd-index': '7' },
    text: 'PUT /next?a=1 value=a%3Dhttp%3A%2F%2Fb',
  });
});

test('redirects in a circle and endless responses fail', async () => {
  const circle = await serve((_, response) => response.writeHead(302, { Location: '/' }).end());
  await expect(httpClient()(get(circle), forever)).rejects.toThrow('more than 10 redirects');
  const endless = await serve((_, response) => {
    const write = (): void => {
      while (!response.destroyed && response.write('x'.repeat(65_536)));
      response.once('drain', write);
    };
    write();
  });
  await expect(httpClient()(get(endless), forever)).rejects.toThrow('longer than 1048576 bytes');
});

test('no response in time is no error; an aborted request is one', async () => {
  const url = await serve(() => {});
  expect(await httpClient()(get(url, 1), forever)).toBeUndefined();
  await expect(httpClient()(get(url), AbortSignal.abort(new Error('stopped')))).rejects.toThrow();
});

test('an HTTP proxy gets the whole URL, and is asked for a tunnel for https', async () => {
  const seen: unknown[] = [];
  const proxy = await serve((request, response) => {
    seen.push([request.method, request.url, request.headers.host, request.headers['proxy-authorization']]);
    response.end('from the proxy');
  });
  proxy.username = 'me';
  proxy.password = 'x';
  const send = httpClient(proxy);
  expect(await send(get(new URL('http://far.example/t?q')), forever)).toMatchObject({
    text: 'from the proxy',
  });
  const login = `Basic ${Buffer.from('me:x').toString('base64')}`;
  expect(seen).toEqual([['GET', 'http://far.example/t?q', 'far.example', login]]);
  servers[0]?.on('connect', (request, socket) => {
    seen.push([request.method, request.url]);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  await expect(send(get(new URL('https://far.example/t')), forever)).rejects.toThrow(
    'the proxy refused a connection to far.example:443 with status 403',
  );
  expect(seen.at(-1)).toEqual(['CONNECT', 'far.example:443']);
});

test('a request for the headers alone follows no redirect and reads no body', async () => {
  const url = await serve((request, response) => {
    if (request.url === '/') response.writeHead(302, { Location: 'http://127.0.0.1:1/' }).end();
    else response.writeHead(200).write('x');
  });
  const ask = (path: string) => httpClient()({ ...get(new URL(path, url)), headersOnly: true }, forever);
  expect(await ask('/')).toMatchObject({ status: 302, text: '' });
  expect(await ask('/endless')).toMatchObject({ status: 200, text: '' });
});

test('a request for an https URL goes through the tunnel of the proxy', async () => {
  const key = generatePrivateKey();
  const cert = Buffer.from(
    await createCertificate({
      subject: 'far',
      issuer: 'far',
      hosts: ['far.invalid'],
      publicKey: createPublicKey(key),
      signer: key,
      validFromMs: 0,
      validToMs: Date.now() + 3_600_000,
    }),
  );
  const far = https.createServer({ cert, key: privateKeyPem(key) }, ({ headers }, response) =>
    response.end(headers.host),
  );
  const proxy = await serve(() => {});
  servers[0]?.on('connect', (_request, socket) => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n', () => far.emit('connection', socket));
  });
  const request = get(new URL('https://far.invalid/'));
  const send = httpClient(proxy, async () => ({ ca: cert }));
  expect(await send(request, forever)).toMatchObject({ status: 200, text: 'far.invalid' });
  await expect(httpClient(proxy)(request, forever)).rejects.toThrow(/self.signed/);
});

test('a transport returns a redirect instead of sending its headers to another host', async () => {
  const url = await serve((_, response) =>
    response.writeHead(307, { Location: 'http://127.0.0.1:1/' }).end(),
  );
  const request = { method: 'GET', url, headers: { authorization: 'secret' } };
  expect(await new HttpTransport().roundTrip(request)).toMatchObject({ status: 307 });
});

test('the timeouts for connecting and for the headers don’t apply to the body', async () => {
  const url = await serve((request, response) => {
    if (request.url === '/silent') return;
    response.flushHeaders();
    setTimeout(() => response.end('late'), 1_200);
  });
  const transport = new HttpTransport();
  const slowBody = { method: 'GET', url, connectTimeoutMs: 1_000, headersTimeoutMs: 1_000 };
  expect(await transport.roundTrip(slowBody)).toMatchObject({ text: 'late' });
  const silent = { method: 'GET', url: new URL('/silent', url), headersTimeoutMs: 1 };
  await expect(transport.roundTrip(silent)).rejects.toMatchObject({ code: 'ETIMEDOUT', phase: 'headers' });
});
