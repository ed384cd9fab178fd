import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import http, { type RequestListener } from 'node:http';
import https from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, test } from 'vitest';
import { burstClient, HttpTransport, httpClient } from '../../../../src/lib/net/http.ts';
import { createCertificate, generatePrivateKey, privateKeyPem } from '../../../../src/lib/net/x509.ts';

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

async function selfSigned(host: string) {
  const key = generatePrivateKey();
  const cert = await createCertificate({
    subject: 'far',
    issuer: 'far',
    hosts: [host],
    publicKey: createPublicKey(key),
    signer: key,
    validFromMs: 0,
    validToMs: Date.now() + 3_600_000,
  });
  return { cert: Buffer.from(cert), key: privateKeyPem(key) };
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

test('the password of a proxy is only in the header for the proxy', async () => {
  const seen: http.IncomingHttpHeaders[] = [];
  const proxy = await serve(({ headers }, response) => {
    seen.push(headers);
    response.end();
  });
  servers[0]?.on('connect', ({ headers }, socket) => {
    seen.push(headers);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  proxy.username = 'me';
  proxy.password = 'x';
  await httpClient(proxy)(get(new URL('http://far.example/')), forever);
  await expect(httpClient(proxy)(get(new URL('https://far.example/')), forever)).rejects.toThrow('403');
  const login = `Basic ${btoa('me:x')}`;
  const names = seen.map((headers) => Object.keys(headers).filter((name) => headers[name] === login));
  expect(names).toEqual([['proxy-authorization'], ['proxy-authorization']]);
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
  const { cert, key } = await selfSigned('far.invalid');
  const far = https.createServer({ cert, key }, ({ headers }, response) => response.end(headers.host));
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

test("the timeouts for connecting and for the headers don't apply to the body", async () => {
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

describe.each(['http', 'https'])('a client for bursts, with %s', (scheme) => {
  type Answer = (response: http.ServerResponse, socket: Socket) => unknown;
  const ok: Answer = (response) => response.end();
  const reset: Answer = (_, socket) => socket.resetAndDestroy();

  /** A server that gives these answers in turn, and then succeeds. It never closes an idle connection by itself. */
  async function setUp(...answers: readonly Answer[]) {
    const identity = await selfSigned('127.0.0.1');
    const secure = https.createServer(identity);
    const server = scheme === 'https' ? secure : http.createServer();
    server.keepAliveTimeout = 0;
    const sockets: Socket[] = [];
    /** For each request, the number of its connection and its body. */
    const seen: string[] = [];
    server.on('connection', (socket: Socket) => sockets.push(socket));
    server.on('request', (request: http.IncomingMessage, response: http.ServerResponse) => {
      const index = sockets.findIndex(({ remotePort }) => remotePort === request.socket.remotePort);
      void request.toArray().then((body) => {
        const answer = answers[seen.length] ?? ok;
        seen.push(`${index}${body.join('')}`);
        return answer(response, sockets[index] as Socket);
      });
    });
    servers.push(server.listen(0, '127.0.0.1'));
    await once(server, 'listening');
    const url = new URL(`${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    const send = burstClient(async () => ({ ca: identity.cert }));
    const post = async (body: string, signal = forever, timeoutMs = 30_000) =>
      (await send({ method: 'POST', url, body, timeoutMs, excerptBytes: 100 }, signal))?.status;
    return { post, seen, secure, closed: () => once(sockets[0] as Socket, 'close'), sockets };
  }

  test('keeps one connection, also for a slow response, and closes it when it is idle', async () => {
    const { post, seen, closed } = await setUp(ok, (response) => sleep(1_100).then(() => response.end()));
    const finished = new AbortController();
    await post('a', finished.signal);
    finished.abort();
    expect(await post('b')).toBe(200);
    expect(seen).toEqual(['0a', '0b']);
    await closed();
  });

  test.each<[string, Answer]>([
    ['resets it', reset],
    ['closes it', (response) => response.socket?.end()],
    ['answers with 408', (response) => response.writeHead(408, { Connection: 'close' }).end()],
  ])('repeats a request on a new connection if the server of a reused one %s', async (_, answer) => {
    const { post, seen } = await setUp(ok, answer);
    expect([await post('a'), await post('b')]).toEqual([200, 200]);
    expect(seen).toEqual(['0a', '0b', '1b']);
  });

  test.each<[string, Answer]>([
    ['says so', (response) => response.writeHead(200, { Connection: 'close' }).end()],
    ["doesn't say so", (response, socket) => response.end(() => socket.destroy())],
  ])('sends each request once to a server that closes each connection and %s', async (_, answer) => {
    const { post, seen } = await setUp(answer, answer, answer);
    expect([await post('a'), await post('b'), await post('c')]).toEqual([200, 200, 200]);
    expect(seen).toEqual(['0a', '1b', '2c']);
  });

  test.each(['destroy', 'resetAndDestroy'] as const)('replaces an idle connection after %s', async (end) => {
    const { post, seen, sockets } = await setUp();
    await post('a');
    sockets[0]?.[end]();
    expect(await post('b')).toBe(200);
    expect(seen).toEqual(['0a', '1b']);
  });

  test('repeats neither a request on a new connection, nor an error status, nor a timeout', async () => {
    const unavailable: Answer = (response) => response.writeHead(503).end();
    const { post, seen } = await setUp(reset, ok, reset, reset, ok, unavailable, () => {});
    await expect(post('a')).rejects.toMatchObject({ code: 'ECONNRESET' });
    await post('b');
    await expect(post('c')).rejects.toMatchObject({ code: 'ECONNRESET' });
    expect([await post('d'), await post('e'), await post('f', forever, 200)]).toEqual([200, 503, undefined]);
    await expect.poll(() => seen).toEqual(['0a', '1b', '1c', '2c', '3d', '3e', '3f']);
  });

  if (scheme === 'https')
    test('checks the certificate of each new connection', async () => {
      const { post, secure } = await setUp((response) =>
        response.writeHead(200, { Connection: 'close' }).end(),
      );
      await post('a');
      secure.setSecureContext({ ...(await selfSigned('127.0.0.1')), ticketKeys: secure.getTicketKeys() });
      await expect(post('b')).rejects.toThrow(/self.signed/);
    });
});
