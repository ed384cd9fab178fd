import { EventEmitter, once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { enforceBrowserPolicy } from '../../../../src/server/http/browser-policy.ts';
import { text } from '../../../../src/server/http/response.ts';
import { type HttpRequest, httpRouter, type Route } from '../../../../src/server/http/router.ts';

const echo = async ({ verb, path, query, body }: HttpRequest) =>
  text(200, [verb, path, query, (await body()).toString('latin1')].join('|'));

const reads = new EventEmitter();

const ROUTES: readonly Route[] = [
  {
    path: '/half',
    verbs: ['PUT'],
    maxBodyBytes: 10,
    serve: async ({ body }) => {
      const read = body();
      reads.emit('begun', read);
      return text(200, String(await read));
    },
  },
  { path: '/tree/', verbs: ['GET', 'PUT'], maxBodyBytes: 10, serve: echo },
  { path: '/leaf', verbs: ['GET'], serve: async () => text(200, 'leaf') },
];

const router = httpRouter(ROUTES, { maxBodyBytes: 4, log: silentLog });

describe('the HTTP router', () => {
  let server: Server;
  let port: number;
  beforeEach(async () => {
    server = createServer(enforceBrowserPolicy(router, { origins: ['*'] }));
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    port = (server.address() as AddressInfo).port;
  });
  afterEach(() => {
    server.closeAllConnections();
    server.close();
  });

  /** Sends a raw request, and returns the complete response. */
  const sendRaw = async (request: string): Promise<string> => {
    const socket = connect(port, '127.0.0.1');
    socket.write(request.replace('\r\n', '\r\nHost: a\r\nConnection: close\r\n'));
    let received = '';
    for await (const chunk of socket.setEncoding('latin1')) received += chunk;
    return received;
  };
  const get = (path: string) => sendRaw(`GET ${path} HTTP/1.1\r\n\r\n`);

  test('serves a directory and everything below, with the path decoded', async () => {
    expect(await get('/tree')).toMatch(/GET\|\/tree\|\|$/);
    expect(await get('/tree/?x=%41')).toMatch(/GET\|\/tree\/\|x=%41\|$/);
    expect(await get('/tree/a%20b/%3F%7e')).toMatch(/GET\|\/tree\/a b\/\?~\|\|$/);
    expect(await get('http://other:1/tree/x')).toMatch(/GET\|\/tree\/x\|\|$/);
    expect(await get('/treetop')).toMatch(/^HTTP\/1.1 404 .*\n404 page not found\n$/s);
    expect(await get('/leaf/')).toMatch(/^HTTP\/1.1 404 /);
  });

  test.each([
    ['/tree//a', '/tree/a'],
    ['/tree/a/../b?x=1&y=%20', '/tree/b?x=1&y=%20'],
    ['/tree/%2e%2e/leaf', '/leaf'],
    ['/tree/%2Fa%20b%E4%B8%AD"', '/tree/a%20b%E4%B8%AD%22'],
    ['/../../x/.', '/x'],
  ])('redirects %s to its clean path', async (path, location) => {
    const response = await get(path);
    expect(response).toMatch(/^HTTP\/1.1 301 /);
    expect(response).toContain(`\r\nLocation: ${location}\r\n`);
    expect(response).toContain(`<a href="${location.replace('&', '&#38;')}">Moved Permanently</a>.\n\n`);
  });

  test('rejects an invalid escape', async () => {
    expect(await get('/tree/%zz')).toMatch(/^HTTP\/1.1 400 /);
    expect(await get('/tree/%4')).toMatch(/^HTTP\/1.1 400 /);
  });

  test('lets scripts of other web sites read every response', async () => {
    expect(await get('/none')).toContain('\r\nAccess-Control-Allow-Origin: *\r\n');
    const preflight = await sendRaw('OPTIONS /tree/x HTTP/1.1\r\n\r\n');
    expect(preflight).toMatch(/^HTTP\/1.1 200 /);
    expect(preflight).toContain('\r\nAccess-Control-Allow-Methods: POST, GET, OPTIONS, PUT, DELETE\r\n');
  });

  test('limits the bodies that a route reads', async () => {
    const put = (length: number) =>
      sendRaw(`PUT /tree/x HTTP/1.1\r\nContent-Length: ${length}\r\n\r\n${'b'.repeat(length)}`);
    expect(await put(10)).toMatch(/PUT\|\/tree\/x\|\|b{10}$/);
    // The route decides how to respond; this one doesn't.
    expect(await put(11)).toMatch(/^HTTP\/1.1 500 /);
    const chunked = 'PUT /tree/x HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n';
    expect(await sendRaw(`${chunked}6\r\nbbbbbb\r\n4\r\nbbbb\r\n0\r\n\r\n`)).toMatch(/\|b{10}$/);
    expect(await sendRaw(`${chunked}6\r\nbbbbbb\r\n5\r\nbbbbb\r\n`)).toMatch(/^HTTP\/1.1 500 /);
  });

  test('rejects the read of a body if the client disconnects before its end', async () => {
    const begun = once(reads, 'begun');
    const socket = connect(port, '127.0.0.1');
    socket.write('PUT /half HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nab');
    const [read] = await begun;
    socket.destroy();
    await expect(read).rejects.toMatchObject({ code: 'cancelled' });
  });

  test('limits the bodies that nothing reads', async () => {
    const withBody = (headers: string) => sendRaw(`GET /leaf HTTP/1.1\r\n${headers}\r\n\r\n`);
    expect(await withBody('Content-Length: 4\r\n\r\nabcd')).toMatch(/leaf$/);
    expect(await withBody('Content-Length: 5\r\n\r\nabcde')).toMatch(/^HTTP\/1.1 413 /);
  });

  test('lets only the scripts of chosen web sites read the responses', async () => {
    const only = createServer(enforceBrowserPolicy(router, { origins: ['http://a'] }));
    only.listen(0, '127.0.0.1');
    await once(only, 'listening');
    const url = `http://127.0.0.1:${(only.address() as AddressInfo).port}/leaf`;
    const allowed = async (Origin: string) => {
      const { headers } = await fetch(url, { headers: { Origin } });
      return [headers.get('access-control-allow-origin'), headers.get('vary')];
    };
    expect(await allowed('http://a')).toEqual(['http://a', 'Origin']);
    expect(await allowed('http://b')).toEqual([null, 'Origin']);
    only.closeAllConnections();
    only.close();
  });

  test('lets the scripts of other web sites change something only if they are named', async () => {
    const named = createServer(enforceBrowserPolicy(router, { origins: ['http://a'] }));
    const unnamed = createServer(enforceBrowserPolicy(router));
    for (const listener of [named, unnamed]) await once(listener.listen(0, '127.0.0.1'), 'listening');
    const { port } = unnamed.address() as AddressInfo;
    const other = (named.address() as AddressInfo).port;
    const post = async (to: number, headers: Record<string, string>) =>
      (await fetch(`http://127.0.0.1:${to}/tree/a`, { method: 'PUT', headers })).status;
    expect(await post(port, { Origin: 'http://a' })).toBe(403);
    expect(await post(port, { Origin: 'null' })).toBe(403);
    expect(await post(other, { Origin: 'http://b' })).toBe(403);
    const elsewhere = { Origin: `http://127.0.0.1:${port}`, 'Sec-Fetch-Site': 'same-site' };
    expect(await post(port, elsewhere)).toBe(403);
    expect(await post(port, {})).toBe(200);
    expect(await post(port, { Origin: `http://127.0.0.1:${port}` })).toBe(200);
    expect(await post(port, { Origin: 'https://proxied', 'Sec-Fetch-Site': 'same-origin' })).toBe(200);
    expect(await post(other, { Origin: 'http://a' })).toBe(200);
    for (const listener of [named, unnamed]) listener.close().closeAllConnections();
  });
});
