import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import http2, { type ClientHttp2Session, type OutgoingHttpHeaders } from 'node:http2';
import { buffer, text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import type { AdminGroup } from '../../../../src/server/authorization/admin-group.ts';
import type { ClientApiOptions } from '../../../../src/server/client-api.ts';
import type { HttpHandler, IncomingRequest, OutgoingResponse } from '../../../../src/server/http/messages.ts';
import { DEFAULT_HTTP2_LIMITS } from '../../../../src/server/http2/limits.ts';
import { Http2Server } from '../../../../src/server/http2/server.ts';
import { Listener, type ListenerLimits } from '../../../../src/server/listener/listener.ts';
import type { ListenerTls } from '../../../../src/server/listener/tls-files.ts';
import { BODY_TOO_LONG } from '../../../support/messages.ts';
import { Certificates } from '../certificates.ts';
import { Harness } from '../harness.ts';
import { resetCode, roundTrips } from '../http2/rig.ts';

const { NGHTTP2_CANCEL, NGHTTP2_INTERNAL_ERROR, NGHTTP2_REFUSED_STREAM } = http2.constants;
const STREAM_WINDOW = DEFAULT_HTTP2_LIMITS.streamWindow;
const PUT = { ':method': 'POST', ':path': '/v3/kv/put' };
const A_PUT = '{"key":"YQ==","value":"Yg=="}';

let certificates: Certificates;
let tls: ListenerTls;
beforeAll(async () => {
  certificates = await Certificates.create();
  const ca = await certificates.authority('ca');
  const { certFile, keyFile } = await certificates.issue('web', ca, 'IP:127.0.0.1');
  tls = {
    cert: await readFile(certFile),
    key: await readFile(keyFile),
    ca: await readFile(ca.certFile),
    clientCertAuth: false,
  };
});
afterAll(() => certificates.remove());

async function connect(listener: Listener): Promise<ClientHttp2Session> {
  const { port } = await listener.listen('https://127.0.0.1:0', '');
  const { ca, cert, key } = tls;
  const session = http2.connect(`https://127.0.0.1:${port}`, { ca, cert, key });
  onTestFinished(async () => {
    session.destroy();
    await listener.close();
  });
  return session;
}

async function startApi(options: Partial<ClientApiOptions> = {}) {
  const { api, member } = await Harness.start({ tls: async () => tls, ...options });
  return { member, session: await connect(api) };
}

function startHandler(http: HttpHandler, limits: Partial<ListenerLimits> = {}): Promise<ClientHttp2Session> {
  const deps = { clock: new NodeClock(), log: silentLog };
  const grpc = new Http2Server({ ...deps, limits: DEFAULT_HTTP2_LIMITS, serve: (stream) => stream.reset(0) });
  return connect(new Listener({ ...deps, grpc, http, limits, tls: async () => tls }));
}

async function request(session: ClientHttp2Session, sent: OutgoingHttpHeaders, body?: string) {
  const stream = session.request(sent, { endStream: body === undefined });
  if (body !== undefined) stream.end(body);
  const [headers] = (await once(stream, 'response')) as [http2.IncomingHttpHeaders];
  return { status: Number(headers[':status']), headers, body: await text(stream) };
}

describe('the HTTP API over HTTP/2', () => {
  test('serves bodies of unknown length, and HEAD, with the date that the web page reads', async () => {
    const { session } = await startApi();
    expect(await request(session, PUT, A_PUT)).toMatchObject({
      body: expect.stringContaining('"revision":"2"'),
    });
    const { headers, body } = await request(session, { ':method': 'HEAD', ':path': '/version' });
    expect([headers['content-length'], body]).toEqual(['45', '']);
    expect(Math.abs(Date.parse(headers.date ?? '') - Date.now())).toBeLessThan(60_000);
  });

  test.each([
    ['JSON', PUT],
    ['gRPC', { ...PUT, ':path': '/etcdserverpb.KV/Put', 'content-type': 'application/grpc' }],
  ])('rejects %s from other web sites', async (_name, headers) => {
    const { session } = await startApi();
    const response = await request(session, { ...headers, origin: 'https://other.example' }, A_PUT);
    expect(response.status).toBe(403);
  });

  test('serves requests from its own origin', async () => {
    const { session } = await startApi();
    const headers = { ...PUT, ':authority': 'own.example', origin: 'https://own.example' };
    expect((await request(session, headers, A_PUT)).status).toBe(200);
  });

  test('gives an account outside the admin group only health, and makes it connect again', async () => {
    const adminGroup = { denial: async () => 'not in the group' } as unknown as AdminGroup;
    const { session } = await startApi({ adminGroup });
    const goAway = once(session, 'goaway');
    expect((await request(session, { ':path': '/livez' })).status).toBe(200);
    const denied = await request(session, PUT, A_PUT);
    expect([denied.status, JSON.parse(denied.body).message]).toEqual([403, 'not in the group']);
    await goAway;
  });

  test('knows the user of a client certificate, unless the request came through a proxy', async () => {
    const { session, member } = await startApi({ tls: async () => ({ ...tls, clientCertAuth: true }) });
    member.authRules.set('web', ['/web/']);
    const get = vi.fn(() => Promise.reject(new Error('not needed')));
    Object.assign(member.v2, { get });
    const status = async (path: string, more = {}) =>
      (await request(session, { ':path': `/v2/keys${path}`, ...more })).status;
    expect(await status('/other')).toBe(401);
    expect(await status('/web/a', { via: '1.1 proxy' })).toBe(401);
    expect(await status('/web/a')).not.toBe(401);
  });

  test.each<[string, OutgoingHttpHeaders, number]>([
    ['headers that are too large', { ':path': '/version', x: 'a'.repeat(20_000) }, 431],
    ['an unknown method', { ':path': '/version', ':method': 'get' }, 400],
    ['a declared body that is too large', { ':path': '/version', 'content-length': 2 ** 30 }, 413],
  ])('rejects %s', async (_name, headers, status) => {
    const { session } = await startApi();
    const stream = session.request(headers, { endStream: false }).on('error', () => {});
    expect((await once(stream, 'response'))[0][':status']).toBe(status);
  });

  test('stops reading a body without a length once it is too long', async () => {
    const { session } = await startApi({ limits: { maxRequestBytes: 1_000 } });
    const stream = session.request(PUT);
    stream.write(Buffer.alloc(4_000_000, ' '));
    expect(await text(stream)).toContain(BODY_TOO_LONG);
  });

  test('ends a rejection without an error, although the request is incomplete', async () => {
    const { session } = await startApi();
    const requests = Array.from({ length: 50 }, () => session.request({ ...PUT, 'content-length': 2 ** 30 }));
    const codes = requests.map((stream) => once(stream.resume(), 'aborted').then(() => stream.rstCode));
    expect(new Set(await Promise.all(codes))).toEqual(new Set([http2.constants.NGHTTP2_NO_ERROR]));
  });

  test('evicts the oldest unfinished request when the budget is exhausted', async () => {
    const { session } = await startApi({ requestBudgetBytes: 100_000 });
    const oldest = session.request(PUT);
    const evicted = once(oldest, 'response');
    await new Promise((resolve) => oldest.write(' '.repeat(60_000), resolve));
    await roundTrips(session);
    expect((await request(session, PUT, ' '.repeat(60_000) + A_PUT)).status).toBe(200);
    expect((await evicted)[0][':status']).toBe(429);
  });
});

describe('a request over HTTP/2', () => {
  test('is reset if its body takes too long, but not if its response does', async () => {
    const responses: OutgoingResponse[] = [];
    const session = await startHandler((_request, response) => responses.push(response), {
      headersMs: 300,
      requestMs: 300,
    });
    const waiting = request(session, PUT, 'complete');
    expect(await resetCode(session.request(PUT))).toBe(NGHTTP2_CANCEL);
    expect(responses.map(({ destroyed }) => destroyed)).toEqual([false, true]);
    responses[0]?.writeHead(200, []);
    responses[0]?.end('late');
    expect((await waiting).body).toBe('late');
  });

  test('counts toward the limit of connections until it is cancelled', async () => {
    const responses: OutgoingResponse[] = [];
    const session = await startHandler((_request, response) => responses.push(response), {
      maxConnections: 1,
    });
    const first = session.request();
    expect(await resetCode(session.request())).toBe(NGHTTP2_REFUSED_STREAM);
    first.close(NGHTTP2_CANCEL);
    await once(responses[0] as OutgoingResponse, 'close');
    session.request();
    await expect.poll(() => responses).toHaveLength(2);
  });

  test('arrives only as fast as it is read', async () => {
    const requests: IncomingRequest[] = [];
    const session = await startHandler((incoming) => requests.push(incoming));
    const body = Buffer.alloc(8 * STREAM_WINDOW, 'abc');
    session.request(PUT).end(body);
    await expect.poll(() => requests[0]?.readableLength).toBeGreaterThan(0);
    await roundTrips(session);
    expect(requests[0]?.readableLength).toBeLessThanOrEqual(STREAM_WINDOW);
    expect((await buffer(requests[0] as IncomingRequest)).equals(body)).toBe(true);
  });

  test('gets its response only as fast as the client reads', async () => {
    const chunk = Buffer.alloc(32 * 1024, 'abc');
    let written = 0;
    const session = await startHandler((_request, response) => {
      response.writeHead(200, []);
      const writeMore = (): void => {
        while (++written < 100) if (!response.write(chunk)) return;
        response.end(chunk);
      };
      response.on('drain', writeMore);
      writeMore();
    });
    const stream = session.request();
    await once(stream, 'response');
    await roundTrips(session);
    expect(written).toBeLessThan(20);
    expect((await buffer(stream)).length).toBe(100 * chunk.length);
  });

  test('is reset if its response is destroyed, while the connection serves others', async () => {
    const session = await startHandler(({ url }, response) => {
      response.writeHead(200, []);
      if (url === '/broken') response.write('half', () => response.destroy());
      else response.end('whole');
    });
    expect(await resetCode(session.request({ ':path': '/broken' }))).toBe(NGHTTP2_INTERNAL_ERROR);
    expect((await request(session, {})).body).toBe('whole');
  });
});
