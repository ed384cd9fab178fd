import { beforeEach, describe, expect, it } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { FRAME, MAX_WINDOW, PREFACE } from '../../../../src/server/http2/frames.js';
import { DEFAULT_HTTP2_LIMITS, MAX_UNSENT_BYTES } from '../../../../src/server/http2/limits.js';
import { Http2Server } from '../../../../src/server/http2/server.js';
import type { Http2Stream } from '../../../../src/server/http2/stream.js';
import { ManualClock } from '../../../support/clocks.js';
import { BLOCK, FakeSocket, REQUEST } from './fake-socket.js';

const MAX_BUFFERED_BYTES = 1_000_000;

describe('an HTTP/2 server', () => {
  let clock: ManualClock;
  let server: Http2Server;
  let streams: Http2Stream[];
  let aborted: Http2Stream[];

  const connect = async (): Promise<FakeSocket> => {
    const socket = new FakeSocket();
    server.accept(socket);
    socket.client.raw(PREFACE);
    socket.client.settings([]);
    await socket.flush();
    return socket;
  };
  /** Opens a stream and returns it. */
  const open = async (socket: FakeSocket, id: number): Promise<Http2Stream> => {
    socket.client.headers(id, REQUEST, false);
    await socket.flush();
    return streams.at(-1) as Http2Stream;
  };

  beforeEach(() => {
    clock = new ManualClock();
    [streams, aborted] = [[], []];
    const serve = (stream: Http2Stream) => {
      streams.push(stream);
      stream.setReceiver({ onData: () => {}, onReady: () => {}, onAbort: () => void aborted.push(stream) });
    };
    const limits = { ...DEFAULT_HTTP2_LIMITS, maxBufferedBytes: MAX_BUFFERED_BYTES };
    server = new Http2Server({ serve, limits, clock, log: silentLog });
  });

  it('limits the memory for all clients together, and leaves each of them a share', async () => {
    const [greedy, modest] = [await connect(), await connect()];
    for (let id = 1; id < 100; id += 2) {
      const stream = await open(greedy, id);
      stream.respond(BLOCK);
      stream.write(Buffer.alloc(100_000));
    }
    const buffered = () => streams.reduce((sum, { unsentBytes }) => sum + unsentBytes, 0);
    expect(buffered()).toBeLessThan(MAX_BUFFERED_BYTES + 100_000);
    expect(greedy.received(FRAME.reset).map(({ payload }) => payload.readUInt32BE(0))).toContain(11);
    expect(aborted).toHaveLength(greedy.received(FRAME.reset).length);

    const stream = await open(modest, 1);
    stream.trackMemory(MAX_BUFFERED_BYTES / 3);
    await modest.flush();
    expect(stream.isClosed).toBe(false);
    stream.trackMemory(MAX_BUFFERED_BYTES / 3);
    await modest.flush();
    expect([stream.isClosed, aborted.at(-1)]).toEqual([true, stream]);

    greedy.destroy();
    await modest.flush();
    (await open(modest, 3)).trackMemory(MAX_BUFFERED_BYTES);
    expect(streams.at(-1)?.isClosed).toBe(false);
  });

  it('applies backpressure because of unsent responses, but not because of partial requests', async () => {
    server = new Http2Server({
      serve: (stream) => void streams.push(stream),
      limits: DEFAULT_HTTP2_LIMITS,
      clock,
      log: silentLog,
    });
    const socket = await connect();
    const [first, second] = [await open(socket, 1), await open(socket, 3)];
    first.setRetainedBytes(MAX_UNSENT_BYTES + 1);
    expect(second.isBackpressured()).toBe(false);
    first.respond(BLOCK);
    first.write(Buffer.alloc(MAX_UNSENT_BYTES + 100_000));
    expect(second.isBackpressured()).toBe(true);
    first.abort();
    expect(second.isBackpressured()).toBe(false);
  });

  it('serves requests that were in flight when the first GOAWAY was sent', async () => {
    const socket = await connect();
    const first = await open(socket, 1);
    const drained = server.drain();
    await socket.flush();
    const goAways = () => socket.received(FRAME.goAway).map(({ payload }) => payload.readUInt32BE(0));
    expect(goAways()).toEqual([MAX_WINDOW]);
    const second = await open(socket, 3);
    const [ping] = socket.received(FRAME.ping);
    socket.client.frame(FRAME.ping, 1, 0, ping?.payload);
    await socket.flush();
    expect(goAways()).toEqual([MAX_WINDOW, 3]);
    expect(await open(socket, 5)).toBe(second);
    for (const stream of [first, second]) {
      stream.respond(BLOCK, true);
      await socket.flush();
    }
    expect(socket.writableFinished).toBe(true);
    socket.push(null);
    await socket.flush();
    await drained;
  });

  it('drains even if its ping is not acknowledged', async () => {
    const socket = await connect();
    const drained = server.drain();
    await socket.flush();
    clock.advance(1_000);
    await socket.flush();
    expect(socket.writableFinished).toBe(true);
    clock.advance(1_000);
    await drained;
  });

  it('destroys a connection whose client has half-closed it and reads nothing', async () => {
    const socket = await connect();
    const stream = await open(socket, 1);
    socket.isBlocked = true;
    stream.respond(BLOCK);
    await socket.flush();
    socket.push(null);
    await socket.flush();
    expect(aborted).toEqual([stream]);
    clock.advance(1_000);
    await socket.flush();
    expect(socket.destroyed).toBe(true);
  });
});
