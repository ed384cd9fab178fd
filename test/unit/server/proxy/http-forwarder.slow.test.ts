import { once } from 'node:events';
import {
  request as httpRequest,
  type IncomingMessage,
  type RequestListener,
  type ServerResponse,
} from 'node:http';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, expect, test } from 'vitest';
import type { ConfetdError } from '../../../../src/lib/errors.ts';
import { httpClient } from '../../../../src/lib/net/http.ts';
import { responseHeaders } from '../../../../src/server/proxy/headers.ts';
import type { ProxyOptions } from '../../../../src/server/proxy/proxy.ts';
import { READ_ONLY } from '../../../../src/server/proxy/read-only.ts';
import { PROXY_CUT_OFF } from '../../../support/messages.ts';
import { FakeHttpMember, ProxyHarness } from './harness.ts';

const running: { stop(): Promise<void> }[] = [];
afterEach(async () => {
  for (const item of running.splice(0).reverse()) await item.stop();
});

type Serve = (request: IncomingMessage, response: ServerResponse) => unknown;

async function member(serve: Serve): Promise<FakeHttpMember> {
  const started = await FakeHttpMember.start((request, response) => void serve(request, response));
  running.push(started);
  return started;
}

async function proxy(urls: readonly string[], options?: Partial<ProxyOptions>): Promise<ProxyHarness> {
  const harness = await ProxyHarness.start(urls, options);
  running.push(harness);
  return harness;
}

/** Everything a member received, for comparison. */
async function describeRequest(request: IncomingMessage): Promise<string> {
  const names = ['x-a', 'connection', 'x-hop', 'te', 'host', 'content-length', 'transfer-encoding'];
  const headers = names.map((name) => `${name}=${String(request.headers[name])}`).join(' ');
  return `${request.method} ${request.url} ${headers} ${await text(request)}`;
}

test('forwards requests and responses unchanged, except for hop-by-hop headers', async () => {
  let via: string | undefined;
  const { url } = await member(async (request, response) => {
    ({ via } = request.headers);
    const body = await describeRequest(request);
    response.writeHead(201, 'Made', ['X-Etcd-Index', '7', 'Set-Cookie', 'a=1', 'Set-Cookie', 'b=2']);
    response.end(body);
  });
  const harness = await proxy([url]);
  const sent = httpRequest(`${harness.url}/v2/keys/a%20b?recursive=true&x`, {
    method: 'PUT',
    headers: { 'X-A': '1', 'X-Hop': '1', Connection: 'close, x-hop', TE: 'trailers', Host: 'h' },
  });
  sent.end('value=1');
  const [received] = (await once(sent, 'response')) as [IncomingMessage];
  expect([received.statusCode, received.statusMessage, received.headers['x-etcd-index']]).toEqual([
    201,
    'Made',
    '7',
  ]);
  expect(received.headers['set-cookie']).toEqual(['a=1', 'b=2']);
  expect(await text(received)).toBe(
    `PUT /v2/keys/a%20b?recursive=true&x x-a=1 connection=close x-hop=undefined te=undefined host=${new URL(url).host} content-length=7 transfer-encoding=undefined value=1`,
  );
  expect(via).toMatch(/^1\.1 confetd-[0-9a-f]+$/);
});

test("an HTTP/1.0 request without Host, as HAProxy sends to check a server, gets the member's", async () => {
  const { url } = await member((request, response) => response.end(`host=${request.headers.host}`));
  const harness = await proxy([url]);
  const socket = connect(harness.port, '127.0.0.1');
  socket.write('GET /health HTTP/1.0\r\n\r\n');
  expect(await text(socket)).toMatch(new RegExp(`^HTTP/1.1 200 [^]*\r\nhost=${new URL(url).host}$`));
});

test('a long Connection header is parsed in linear time', () => {
  const connection = `x-a${' '.repeat(2_000_000)}x-b , X-C`;
  const request = { headers: { connection }, rawHeaders: ['X-C', '1', 'X-D', '2'] };
  expect(responseHeaders(request as unknown as IncomingMessage)).toEqual(['X-D', '2']);
});

test('a body without a length stays one request, whatever the method', async () => {
  const requests: string[] = [];
  const { url } = await member(async (request, response) => {
    requests.push(await describeRequest(request));
    response.end();
  });
  const harness = await proxy([url]);
  const smuggled = 'GET /smuggled HTTP/1.1\r\nHost: h\r\n\r\n';
  const socket = connect(harness.port, '127.0.0.1');
  socket.write(
    `DELETE /a HTTP/1.1\r\nHost: h\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n${smuggled.length.toString(16)}\r\n${smuggled}\r\n0\r\n\r\n`,
  );
  expect(await text(socket)).toMatch(/^HTTP\/1.1 200 /);
  expect(requests).toEqual([expect.stringContaining(`transfer-encoding=chunked ${smuggled}`)]);
});

test('without a member it responds with 503 immediately, and recovers by itself', async () => {
  const first = await FakeHttpMember.start((_, response) => response.end('ok'));
  const { url } = first;
  const { port } = new URL(url);
  const harness = await proxy([url]);
  const getVersion = () => fetch(`${harness.url}/version`);
  expect((await getVersion()).status).toBe(200);
  await first.stop();
  for (let tries = 0; tries < 2; tries++) {
    const rejected = await getVersion();
    expect(rejected.status).toBe(503);
    expect(await rejected.json()).toEqual({ message: `confetd: ${PROXY_CUT_OFF}: ${url}` });
  }
  running.push(await FakeHttpMember.start((_, response) => response.end('ok'), Number(port)));
  harness.clock.advance(5_000);
  expect((await getVersion()).status).toBe(200);
});

test('a read is retried on the next member, but a write with an unknown outcome is not', async () => {
  const requests: string[] = [];
  const cut: RequestListener = (request) => {
    requests.push(`${request.method}`);
    request.socket.destroy();
  };
  const [first, other] = [await member(cut), await member(cut)];
  const harness = await proxy([first.url, other.url]);
  const post = await fetch(`${harness.url}/v2/keys/queue`, { method: 'POST', body: 'value=1' });
  expect([post.status, await post.text()]).toEqual([
    502,
    expect.stringContaining('the request may have been executed'),
  ]);
  expect(requests).toEqual(['POST']);
  harness.clock.advance(5_000);
  expect((await fetch(`${harness.url}/v2/keys/queue`)).status).toBe(503);
  expect(requests).toEqual(['POST', 'GET', 'GET']);
});

test('after a member responds that it is unavailable, the next request goes to another member', async () => {
  const called: string[] = [];
  const failing = (name: string, status: number) =>
    member((_, response) => {
      called.push(name);
      response.writeHead(status).end('{"message":"no leader"}');
    });
  const [first, other] = [await failing('a', 500), await failing('b', 503)];
  const harness = await proxy([first.url, other.url]);
  for (let count = 0; count < 4; count++) await (await fetch(`${harness.url}/health`)).text();
  expect(['abab', 'baba']).toContain(called.join(''));
});

test("a request that a member rejects by closing the connection doesn't take the member out of use", async () => {
  const { url } = await member((request, response) => {
    if (request.method === 'GET') response.end('ok');
    else request.socket.destroy();
  });
  const harness = await proxy([url]);
  const tooLong = { method: 'PUT', body: Buffer.alloc(1 << 20) };
  for (let tries = 0; tries < 3; tries++) {
    expect((await fetch(`${harness.url}/v2/keys/a`, tooLong)).status).toBe(502);
    expect((await fetch(`${harness.url}/v2/keys/a`)).status).toBe(200);
  }
});

test('the response to a request that a member rejects before it has received everything arrives', async () => {
  const { url } = await member((_, response) => {
    response.writeHead(400, { Connection: 'close' });
    response.end('too long');
  });
  const harness = await proxy([url]);
  for (let tries = 0; tries < 5; tries++) {
    const socket = connect(harness.port, '127.0.0.1');
    socket.on('error', () => undefined);
    let received = '';
    socket.on('data', (chunk: Buffer) => (received += chunk.toString()));
    socket.write('PUT /v2/keys/a HTTP/1.1\r\nHost: h\r\nContent-Length: 900000000\r\n\r\n');
    while (received === '' && !socket.destroyed) {
      socket.write(Buffer.alloc(1 << 16));
      await harness.clock.yield();
    }
    expect(received).toMatch(/^HTTP\/1.1 400 .*Connection: close/s);
    socket.destroy();
  }
});

test("the write timeout ends a request whose body the member doesn't read", async () => {
  const { url } = await member((request) => request.pause());
  const harness = await proxy([url]);
  const sent = httpRequest(`${harness.url}/v2/keys/a`, { method: 'PUT' });
  sent.on('error', () => undefined);
  let status: number | undefined;
  sent.on('response', (received) => (status = received.statusCode));
  sent.write(Buffer.alloc(64 << 20));
  while (status === undefined) {
    await harness.clock.yield();
    if (!harness.log.lines.some((line) => line.includes('read nothing for 5 s'))) harness.clock.advance(10);
  }
  expect(status).toBe(502);
  sent.destroy();
});

test('the read timeout ends a request to a member that hangs', async () => {
  let arrived = (): void => undefined;
  const waiting = () => new Promise<void>((resolve) => (arrived = resolve));
  const { url } = await member(() => arrived());
  const harness = await proxy([url], { timeouts: { dialMs: 1_000, readMs: 2_000, writeMs: 5_000 } });
  const reached = waiting();
  const got = fetch(`${harness.url}/v2/keys/a`);
  await reached;
  harness.clock.advance(2_000);
  expect((await got).status).toBe(503);
  expect(harness.log.lines.join()).toContain('no response within 2 s');
});

test('a member that accepts a connection but never completes the handshake is skipped after the dial timeout', async () => {
  const unresponsive = createServer(() => undefined).listen(0, '127.0.0.1');
  await once(unresponsive, 'listening');
  const url = `https://127.0.0.1:${(unresponsive.address() as AddressInfo).port}`;
  const harness = await proxy([url]);
  const dialled = () => once(unresponsive, 'connection') as Promise<[Socket]>;
  for (const call of [
    () => fetch(`${harness.url}/version`).then(({ status }) => status),
    () => harness.client.put({ key: Buffer.from('a') }).catch(({ code }: ConfetdError) => code),
  ]) {
    const connection = dialled();
    const received = call();
    const [socket] = await connection;
    await once(socket, 'data');
    harness.clock.advance(1_000);
    expect([503, 'unavailable']).toContain(await received);
    expect(harness.log.lines.at(-1)).toMatch(/no connection within 1 s; not using this member for 5 s$/);
    harness.clock.advance(5_000);
  }
  unresponsive.close();
});

test('a client that disconnects aborts the request to the member', async () => {
  let closed: Promise<unknown> = Promise.resolve();
  let arrived = (): void => undefined;
  const reached = new Promise<void>((resolve) => (arrived = resolve));
  const { url } = await member((request, response) => {
    closed = once(request.socket, 'close');
    response.writeHead(200);
    response.flushHeaders();
    arrived();
  });
  const harness = await proxy([url]);
  const abort = new AbortController();
  const polled = await fetch(`${harness.url}/v2/keys/a?wait=true`, { signal: abort.signal });
  await reached;
  // The headers of a long poll arrive before its body.
  expect(polled.status).toBe(200);
  abort.abort();
  await closed;
});

test('a long poll ends when the proxy stops', async () => {
  const { url } = await member((_, response) => response.writeHead(200).flushHeaders());
  const harness = await ProxyHarness.start([url]);
  const polled = await fetch(`${harness.url}/v2/keys/a?wait=true`);
  harness.clock.advance(1_000);
  const stopped = harness.stop();
  await expect(polled.text()).rejects.toThrow('terminated');
  await stopped;
});

test("a client that doesn't read causes backpressure on the member", async () => {
  const chunk = Buffer.alloc(64 * 1024);
  let sent = 0;
  let blocked = (): void => undefined;
  const full = new Promise<void>((resolve) => (blocked = resolve));
  const { url } = await member((_, response) => {
    const fill = (): void => {
      // The kernels of both connections buffer a few megabytes.
      while (sent < 1 << 30) {
        sent += chunk.length;
        if (!response.write(chunk)) break;
      }
    };
    let last = 0;
    const poll = (): void => {
      if (last === sent) blocked();
      else setTimeout(poll, 200);
      last = sent;
    };
    response.on('drain', fill);
    fill();
    setTimeout(poll, 200);
  });
  const harness = await proxy([url]);
  const socket = connect(harness.port, '127.0.0.1');
  socket.pause();
  socket.write('GET /stream HTTP/1.1\r\nHost: h\r\n\r\n');
  await full;
  expect(sent).toBeLessThan(64 << 20);
  socket.destroy();
});

test('a forwarding loop through one or two proxies is detected', async () => {
  const urls: string[] = [];
  const first = await ProxyHarness.start(() => urls);
  const other = await proxy([first.url]);
  running.push(first);
  urls.push(other.url);
  first.clock.advance(1_000);
  const responses = await Promise.all([fetch(`${first.url}/version`), fetch(`${other.url}/version`)]);
  expect(responses.map(({ status }) => status)).toEqual([508, 508]);
  await expect(other.client.put({ key: Buffer.from('a') })).rejects.toMatchObject({ code: 'unavailable' });
});

test('a client URL that leads to the proxy itself is found and not used', async () => {
  const { url } = await member((_, response) => response.end('member'));
  const urls = [url];
  const real = httpClient();
  const harness = await ProxyHarness.start(
    () => urls,
    {},
    (request, signal) =>
      request.url.hostname === 'peer' ? harness.members(request, signal) : real(request, signal),
  );
  running.push(harness);
  await fetch(`${harness.url}/version`);
  urls.unshift(harness.url);
  harness.clock.advance(30_000);
  while (!harness.log.lines.some((line) => line.includes('leads to this proxy'))) await harness.clock.yield();
  const responses = await Promise.all(Array.from({ length: 8 }, () => fetch(`${harness.url}/version`)));
  expect(new Set(await Promise.all(responses.map((received) => received.text())))).toEqual(
    new Set(['member']),
  );
});

test('a read-only proxy forwards only reads', async () => {
  const { url } = await member((_, response) => response.end('ok'));
  const harness = await proxy([url], { readOnly: true });
  expect((await fetch(`${harness.url}/v2/keys/a`)).status).toBe(200);
  for (const method of ['PUT', 'POST', 'DELETE']) {
    const rejected = await fetch(`${harness.url}/v2/keys/a`, { method });
    expect(rejected.status).toBe(501);
    expect(await rejected.text()).toContain(READ_ONLY);
  }
});

test('requests that concern this host are served by the proxy', async () => {
  const { url } = await member((_, response) => response.end('member'));
  const harness = await proxy([url]);
  const read = async (path: string) => (await fetch(harness.url + path)).text();
  expect(await read('/livez')).toBe('ok\n');
  expect(JSON.parse(await read('/v2/config/local/proxy'))).toMatchObject({ endpoints: [url] });
  expect(await read('/metrics')).toContain('\nconfetd_proxy_members{state="available"} 1\n');
  expect(await read('/health')).toBe('member');
});
