import { once } from 'node:events';
import { type ClientHttp2Session, constants } from 'node:http2';
import { connect } from 'node:net';
import { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { MAX_UNSENT_BYTES } from '../../../../src/server/http2/backlog.ts';
import { DEFAULT_HTTP2_LIMITS } from '../../../../src/server/http2/limits.ts';
import type { Http2Stream } from '../../../../src/server/http2/stream.ts';
import { frame, frames, GOAWAY, HEADERS, PING, PREFACE, RST_STREAM, settings } from '../http2-wire.ts';
import { post, resetCode, roundTrips, startServer } from './rig.ts';

const { NGHTTP2_CANCEL, NGHTTP2_ENHANCE_YOUR_CALM, NGHTTP2_INTERNAL_ERROR, NGHTTP2_NO_ERROR } = constants;
const OK = { ':status': 200 };
const CLOSED_WINDOWS = { initialWindowSize: 0 };
const MAX_BUFFERED_BYTES = 1_000_000;

let streams: Http2Stream[];
let aborted: Http2Stream[];
let received: Buffer[];
beforeEach(() => {
  [streams, aborted, received] = [[], [], []];
});

function serve(stream: Http2Stream): void {
  streams.push(stream);
  stream.setReceiver({
    onData: (bytes) => void received.push(bytes),
    onReady: () => {},
    // The streams of an earlier test end when its server is closed.
    onAbort: () => {
      if (streams.includes(stream)) aborted.push(stream);
    },
  });
}

/** Opens a stream, and returns both of its ends. */
async function open(session: ClientHttp2Session) {
  const request = post(session);
  await roundTrips(session);
  return { request, stream: streams.at(-1) as Http2Stream };
}

describe('memory', () => {
  test('is limited for all clients together, and each of them keeps a share', async () => {
    const server = await startServer(serve, { maxBufferedBytes: MAX_BUFFERED_BYTES });
    const [greedy, modest] = [await server.connect(CLOSED_WINDOWS), await server.connect()];
    const codes: number[] = [];
    for (let count = 0; count < 20; count++) void resetCode(post(greedy)).then((code) => codes.push(code));
    await roundTrips(greedy);
    for (const stream of streams) {
      stream.respond(OK);
      stream.write([Buffer.alloc(100_000)]);
    }
    await roundTrips(greedy);
    const buffered = streams.reduce((sum, { unsentBytes }) => sum + unsentBytes, 0);
    expect(buffered).toBeLessThan(MAX_BUFFERED_BYTES + 100_000);
    expect(codes).toEqual(Array(10).fill(NGHTTP2_ENHANCE_YOUR_CALM));

    const { stream } = await open(modest);
    stream.trackMemory(MAX_BUFFERED_BYTES / 3);
    expect(stream.isClosed).toBe(false);
    stream.trackMemory(MAX_BUFFERED_BYTES / 3);
    await roundTrips(modest);
    expect([stream.isClosed, aborted.at(-1)]).toEqual([true, stream]);

    greedy.destroy();
    await expect.poll(() => aborted).toHaveLength(streams.length);
    (await open(modest)).stream.trackMemory(MAX_BUFFERED_BYTES);
    expect(streams.at(-1)?.isClosed).toBe(false);
  });

  test('includes what Node.js buffers for a paused stream', async () => {
    const session = await (await startServer(serve, { maxBufferedBytes: 100_000 })).connect();
    const { request, stream } = await open(session);
    stream.setPaused(true);
    request.write(Buffer.alloc(200_000));
    expect(await resetCode(request)).toBe(NGHTTP2_ENHANCE_YOUR_CALM);
  });
});

describe('flow control', () => {
  test('gives a paused stream no more than a window, and loses nothing', async () => {
    const session = await (await startServer(serve, { maxBufferedBytes: MAX_BUFFERED_BYTES })).connect();
    const { request, stream } = await open(session);
    const body = Buffer.alloc(8 * DEFAULT_HTTP2_LIMITS.streamWindow, 'abc');
    stream.setPaused(true);
    request.end(body);
    await roundTrips(session);
    expect(request.writableFinished).toBe(false);
    stream.setPaused(false);
    await expect.poll(() => stream.isRequestComplete).toBe(true);
    expect(Buffer.concat(received).equals(body)).toBe(true);
  });

  test('holds back requests of a kind whose responses are queued, but no others', async () => {
    const session = await (await startServer(serve)).connect(CLOSED_WINDOWS);
    const [first, second, other] = [await open(session), await open(session), await open(session)];
    other.stream.kind = 'watch';
    first.stream.setRetainedBytes(MAX_UNSENT_BYTES + 1);
    expect(second.stream.isBackpressured()).toBe(false);
    first.stream.respond(OK);
    first.stream.write([Buffer.alloc(MAX_UNSENT_BYTES + 1)]);
    expect([second.stream.isBackpressured(), other.stream.isBackpressured()]).toEqual([true, false]);
    first.request.close(NGHTTP2_CANCEL);
    await roundTrips(session);
    expect(second.stream.isBackpressured()).toBe(false);
  });
});

describe('a stream', () => {
  test('whose connection is lost has no complete request', async () => {
    const server = await startServer(serve);
    const { request, stream } = await open(await server.connect());
    request.write('half');
    await expect.poll(() => received).toHaveLength(1);
    server.sockets[0]?.destroy();
    await expect.poll(() => aborted.includes(stream)).toBe(true);
    expect(stream.isRequestComplete).toBe(false);
  });

  test('sends its whole response before it stops an unfinished request', async () => {
    const { request, stream } = await open(await (await startServer(serve)).connect());
    const trailers = once(request, 'trailers');
    const closed = new Promise((resolve) => request.on('aborted', () => resolve(request.rstCode)));
    let bytes = 0;
    request.on('data', (chunk: Buffer) => (bytes += chunk.length));
    stream.respond(OK);
    stream.write([Buffer.alloc(500_000)]);
    stream.end({ result: 'done' });
    expect((await trailers)[0]).toMatchObject({ result: 'done' });
    expect([await closed, bytes]).toEqual([NGHTTP2_NO_ERROR, 500_000]);
  });

  test('is reset if its headers are invalid in HTTP/2', async () => {
    const { request, stream } = await open(await (await startServer(serve)).connect());
    stream.respond({ ...OK, connection: 'close' });
    expect(await resetCode(request)).toBe(NGHTTP2_INTERNAL_ERROR);
    expect(aborted.includes(stream)).toBe(true);
  });
});

describe('a connection', () => {
  test('keeps its other streams if the client cancels thousands', async () => {
    const session = await (await startServer(serve)).connect();
    const kept = await open(session);
    kept.stream.respond(OK);
    const requests = Array.from({ length: 3_000 }, () => post(session));
    await expect.poll(() => streams, { timeout: 30_000 }).toHaveLength(3_001);
    const goAway = once(session, 'goaway');
    for (const request of requests) request.close(NGHTTP2_CANCEL);
    await expect.poll(() => aborted.length, { timeout: 30_000 }).toBe(3_000);
    expect((await goAway)[0]).toBe(NGHTTP2_NO_ERROR);
    kept.stream.write([Buffer.from('event')]);
    kept.stream.end();
    expect(await text(kept.request.end())).toBe('event');
  });

  test('keeps a silent stream while it is drained, if its client still answers', async () => {
    const limits = { keepaliveIntervalMs: 1_000, keepaliveTimeoutMs: 1_000 };
    const { connect, clock, sockets } = await startServer(serve, limits);
    const session = await connect();
    (await open(session)).stream.drainConnection();
    await once(session, 'goaway');
    for (let count = 0; count < 5; count++) {
      clock.advance(1_000);
      // After the first round trip, the client has answered. After the second, the server has read that.
      for (let trip = 0; trip < 2; trip++) await new Promise((resolve) => session.settings({}, resolve));
    }
    expect(sockets[0]?.destroyed).toBe(false);
  });

  test('stays open after thousands of cancellations that arrive after their response', async () => {
    const { port } = await startServer((stream) => stream.respond(OK, true));
    const socket = connect(port, '127.0.0.1').on('error', () => {});
    onTestFinished(() => void socket.destroy());
    const chunks: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    const types = () => frames(Buffer.concat(chunks)).map(({ type }) => type);
    // GET http://a/, with the flags END_STREAM and END_HEADERS.
    socket.write(
      Buffer.concat([PREFACE, settings(), frame(HEADERS, 5, 1, Buffer.from('828684010161', 'hex'))]),
    );
    await expect.poll(types).toContain(HEADERS);
    const cancel = frame(RST_STREAM, 0, 1, Buffer.from([0, 0, 0, NGHTTP2_CANCEL]));
    socket.write(Buffer.concat([...Array(3_000).fill(cancel), frame(PING, 0, 0, Buffer.alloc(8))]));
    await expect.poll(types).toContain(PING);
    expect(types()).not.toContain(GOAWAY);
  });

  test('is drained after its last response', async () => {
    const { server, connect } = await startServer(serve);
    const session = await connect();
    const response = text((await open(session)).request.end());
    const drained = server.drain();
    await once(session, 'goaway');
    streams[0]?.respond(OK);
    streams[0]?.write([Buffer.from('served')]);
    streams[0]?.end();
    expect(await response).toBe('served');
    await drained;
  });

  /** Connects a client that answers nothing, and never closes its side. */
  async function silentClient(limits = {}) {
    const server = await startServer(serve, limits);
    const socket = connect({ port: server.port, host: '127.0.0.1', allowHalfOpen: true }).on(
      'error',
      () => {},
    );
    onTestFinished(() => void socket.destroy());
    socket.write(Buffer.concat([PREFACE, settings()]));
    await once(socket, 'data');
    const isClosedAfter = (ms: number) => {
      server.clock.advance(ms);
      return server.sockets[0]?.destroyed;
    };
    return { ...server, socket, isClosedAfter };
  }

  test('is drained even if its client answers nothing', async () => {
    const { server, isClosedAfter } = await silentClient();
    const drained = server.drain();
    await expect.poll(() => isClosedAfter(1_000)).toBe(true);
    await drained;
  });

  test('is drained even if its last write never completes', async () => {
    const { server, clock } = await startServer(serve);
    const socket = new Duplex({ read() {}, write() {} });
    server.accept(socket);
    await expect.poll(() => socket.writableLength).toBeGreaterThan(0);
    void server.drain();
    clock.advance(1_000);
    expect(socket.destroyed).toBe(true);
  });

  test("is closed if its client doesn't acknowledge a ping", async () => {
    const { isClosedAfter } = await silentClient({ keepaliveIntervalMs: 1_000, keepaliveTimeoutMs: 1_000 });
    await expect.poll(() => isClosedAfter(1_000)).toBe(true);
  });

  test('is closed if its client stops answering while an open stream is drained', async () => {
    const limits = { keepaliveIntervalMs: 1_000, keepaliveTimeoutMs: 1_000 };
    const { socket, server, isClosedAfter } = await silentClient(limits);
    // GET http://a/, with the flags END_STREAM and END_HEADERS.
    socket.write(frame(HEADERS, 5, 1, Buffer.from('828684010161', 'hex')));
    await expect.poll(() => streams).toHaveLength(1);
    void server.drain();
    await expect.poll(() => isClosedAfter(1_000)).toBe(true);
  });

  test('is closed if its client has closed its side', async () => {
    const { socket, isClosedAfter } = await silentClient();
    socket.end();
    await expect.poll(() => isClosedAfter(0)).toBe(true);
  });
});
