import http from 'node:http';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { text } from 'node:stream/consumers';
import { status as Status } from '@grpc/grpc-js';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { KVService, LeaseService, PutRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import { Listener } from '../../../../src/server/listener/listener.ts';
import { Harness } from '../harness.ts';
import { exchange } from '../raw-client.ts';

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
const SETTINGS = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
const aPut = PutRequest.fromPartial({ key: Buffer.from('k'), value: Buffer.from('v') });

describe('the client port', () => {
  let harness: Harness;
  beforeAll(async () => {
    harness = await Harness.start({
      limits: { maxRequestBytes: 100_000 },
      listener: { firstBytesMs: 500, headersMs: 200, requestMs: 400, maxHeaderBytes: 4096 },
    });
  });
  afterAll(() => harness.stop());

  test('serves gRPC and HTTP/1.1 side by side', async () => {
    const [stored, version] = await Promise.all([
      harness.call(KVService.put, aPut),
      fetch(`${harness.url}/version`).then((response) => response.text()),
    ]);
    expect(stored.header?.revision).toBe(2);
    expect(version).toBe('{"etcdserver":"3.4.23","etcdcluster":"3.4.0"}');
  });

  test('keeps a connection open for clients that send a request now and then', async () => {
    const response = await fetch(`${harness.url}/livez`);
    expect(response.headers.get('keep-alive')).toBe('timeout=600');
  });

  test('detects HTTP/2 when its preface arrives byte by byte', async () => {
    const bytes = [...Buffer.from(PREFACE)].map((byte) => Buffer.from([byte]));
    const { received, closed } = await exchange(harness.port, [...bytes, SETTINGS], 1_000);
    // The server sends its own settings, and then acknowledges ours.
    expect(Buffer.from(received, 'latin1').includes(Buffer.from([0, 0, 0, 4, 1, 0, 0, 0, 0]))).toBe(true);
    expect(closed).toBe(false);
  });

  test('detects HTTP/1 when its first line arrives byte by byte', async () => {
    const bytes = [...Buffer.from('PUT /health HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n')].map((b) =>
      Buffer.from([b]),
    );
    const { received } = await exchange(harness.port, bytes, 1_000);
    expect(received).toMatch(/^HTTP\/1\.1 405 /);
  });

  test.each<[string, (Buffer | string)[]]>([
    ['nothing', []],
    ['half a preface', [PREFACE.slice(0, 12)]],
  ])('disconnects a client that sends %s', async (_name, chunks) => {
    const { received, closed } = await exchange(harness.port, chunks, 2_000);
    expect({ received, closed }).toEqual({ received: '', closed: true });
  });

  test.each<[string, (Buffer | string)[], RegExp]>([
    ['garbage', [Buffer.from([1, 2, 3, 255, 0, 10])], /^HTTP\/1\.1 400 /],
    ['a preface that goes wrong', ['PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n'], /^HTTP\/1\.1 400 /],
    [
      'headers that are too large',
      [`GET / HTTP/1.1\r\nX: ${'a'.repeat(10_000)}\r\n\r\n`],
      /^HTTP\/1\.1 431 /,
    ],
    ['headers that never end', ['GET /health HTTP/1.1\r\nHost: a\r\n'], /^HTTP\/1\.1 408 /],
    ['two lengths', ['GET / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n'], /^HTTP\/1\.1 400 /],
    [
      'a body announced too large',
      ['POST /health HTTP/1.1\r\nHost: a\r\nContent-Length: 999999\r\n\r\n'],
      /^HTTP\/1\.1 413 /,
    ],
  ])('responds to %s with an error, and closes the connection', async (_name, chunks, expected) => {
    const { received, closed } = await exchange(harness.port, chunks, 3_000);
    expect(received).toMatch(expected);
    expect(closed).toBe(true);
  });

  test('stops reading a body without a length once it is too long', async () => {
    const chunk = `2710\r\n${'x'.repeat(10_000)}\r\n`;
    const chunks = [
      'GET /health HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n',
      ...Array(200).fill(chunk),
    ];
    const { closed } = await exchange(harness.port, chunks, 5_000);
    expect(closed).toBe(true);
  });

  test('disconnects a client whose body never arrives', async () => {
    const { closed } = await exchange(
      harness.port,
      ['GET /health HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\n'],
      5_000,
    );
    expect(closed).toBe(true);
  });

  test('reports host, port and a suggested command line if the port is in use', async () => {
    const url = `http://127.0.0.1:${harness.port}`;
    const other = await Harness.start();
    onTestFinished(() => other.stop());
    await expect(
      other.api.listen(url, 'confetd --listen-client-urls http://127.0.0.1:12379'),
    ).rejects.toMatchObject({
      code: 'port_in_use',
      message: `127.0.0.1:${harness.port} is in use by another process: stop that process, or use another port: confetd --listen-client-urls http://127.0.0.1:12379`,
    });
  });

  test('rejects an address that this host lacks, and TLS without a certificate', async () => {
    await expect(harness.api.listen('http://192.0.2.1:0', '')).rejects.toMatchObject({ code: 'unavailable' });
    await expect(harness.api.listen('https://127.0.0.1:0', '')).rejects.toMatchObject({ code: 'usage' });
  });
});

describe('pipelined requests', () => {
  /** Requests that were served and whose end has not been reported. */
  const open = new Set<string>();
  const served: string[] = [];
  let listener: Listener;
  let port: number;
  let respondToFirst = (): void => undefined;
  let closed = (): void => undefined;

  beforeEach(async () => {
    open.clear();
    served.length = 0;
    listener = new Listener({
      grpc: { accept: () => undefined, drain: async () => undefined },
      http: ({ url = '' }, response) => {
        open.add(url);
        served.push(url);
        response.on('close', () => {
          open.delete(url);
          closed();
        });
        if (url === '/first') respondToFirst = () => response.end('1');
        else if (url !== '/wait') response.end(url);
      },
      clock: new NodeClock(),
      log: silentLog,
    });
    ({ port } = await listener.listen('http://127.0.0.1:0', ''));
  });
  afterEach(() => listener.close());

  const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;

  test('end with their connection, even if they got no response', async () => {
    const socket = connect(port, '127.0.0.1');
    const allClosed = new Promise<void>((resolve) => (closed = resolve));
    const incomplete = 'POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\na';
    socket.write(get('/wait') + get('/a').repeat(49) + incomplete);
    while (served.length === 0) await new NodeClock().yield();
    socket.destroy();
    await allClosed;
    expect([served, [...open]]).toEqual([['/wait'], []]);
  });

  test('are served one after the other, in order', async () => {
    const socket = connect(port, '127.0.0.1');
    const body = 'POST /b HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc';
    socket.write(`${get('/first')}${body}GET /c HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`);
    while (served.length === 0) await new NodeClock().yield();
    expect(served).toEqual(['/first']);
    respondToFirst();
    const received = await text(socket);
    expect(received.match(/(?<=\r\n\r\n)(1|\/b|\/c)/g)).toEqual(['1', '/b', '/c']);
    expect(served).toEqual(['/first', '/b', '/c']);
  });

  test('close their connection if too many wait', async () => {
    const socket = connect(port, '127.0.0.1');
    socket.on('error', () => {});
    const allClosed = new Promise<void>((resolve) => (closed = resolve));
    socket.write(get('/wait') + get('/a').repeat(10_001));
    await allClosed;
    expect(served).toEqual(['/wait']);
    socket.destroy();
  });

  test('are no longer served once the port is closing', async () => {
    const socket = connect(port, '127.0.0.1');
    socket.write(get('/first') + get('/wait'));
    while (served.length === 0) await new NodeClock().yield();
    const stopped = listener.close();
    respondToFirst();
    expect(await text(socket)).toMatch(/\r\n\r\n1$/);
    await stopped;
    expect(served).toEqual(['/first']);
  });
});

const hasIPv6 = networkInterfaces().lo?.some(({ address }) => address === '::1') === true;

describe.skipIf(!hasIPv6)('a listener on localhost', () => {
  function newListener(): Listener {
    const listener = new Listener({
      grpc: { accept: (socket) => socket.destroy(), drain: () => Promise.resolve() },
      http: (_request, response) => response.end('ours'),
      clock: new NodeClock(),
      log: silentLog,
    });
    onTestFinished(() => listener.close());
    return listener;
  }

  test('leaves neither loopback address to another account', async () => {
    const listener = newListener();
    const { port } = await listener.listen('http://localhost:0', '');
    for (const host of ['127.0.0.1', '[::1]'])
      expect(await (await fetch(`http://${host}:${port}`)).text()).toBe('ours');
    expect(await listener.listen(`http://[::1]:${port}`, '')).toEqual({ host: '::1', port });
  });

  test('fails if another process has the port on ::1', async () => {
    const { port } = await newListener().listen('http://[::1]:0', '');
    await expect(newListener().listen(`http://localhost:${port}`, '')).rejects.toMatchObject({
      code: 'port_in_use',
      message: expect.stringContaining(`[::1]:${port}`),
    });
  });
});

describe('closing the client port', () => {
  test('lets a call in flight finish, and accepts no new connection', async () => {
    // A stop that waited for the grace time would not end within the test's time.
    const harness = await Harness.start({ listener: { graceMs: 600_000 } });
    let open = () => {};
    harness.member.gate = new Promise((resolve) => {
      open = resolve;
    });
    const waiting = fetch(`${harness.url}/health`).then((response) => response.status);
    await harness.call(KVService.put, aPut);
    const { port } = harness;
    const stopped = harness.stop();
    const { received } = await exchange(port, ['GET /version HTTP/1.1\r\nHost: a\r\n\r\n'], 500);
    expect(received).toBe('');
    open();
    expect(await waiting).toBe(200);
    await stopped;
  });

  test("doesn't wait for connections on which nothing was sent", async () => {
    const harness = await Harness.start({ listener: { graceMs: 600_000, firstBytesMs: 600_000 } });
    const idle = exchange(harness.port, [], 60_000);
    // Connections are accepted in order.
    await harness.call(KVService.put, aPut);
    await harness.stop();
    expect((await idle).closed).toBe(true);
  });

  test('closes connections that do not end within the grace time', async () => {
    const harness = await Harness.start({ listener: { graceMs: 100 } });
    harness.member.range = () => new Promise(() => {});
    const failed = harness.callError(KVService.range, { ...aPut } as never);
    const idle = exchange(harness.port, [], 5_000);
    const agent = new http.Agent({ keepAlive: true });
    await new Promise<void>((resolve) => {
      http.get(`${harness.url}/version`, { agent }, (response) => response.resume().on('end', resolve));
    });
    await harness.call(LeaseService.leaseLeases, {});
    await harness.api.close();
    expect([Status.UNAVAILABLE, Status.INTERNAL]).toContain((await failed).code);
    expect((await idle).closed).toBe(true);
    agent.destroy();
    await harness.stop();
  });
});
