import { beforeEach, describe, expect, it } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { FLAG, FRAME, PREFACE, SETTING } from '../../../../src/server/http2/frames.js';
import { DEFAULT_HTTP2_LIMITS, STREAM_WINDOW } from '../../../../src/server/http2/limits.js';
import { Http2Server } from '../../../../src/server/http2/server.js';
import type { Http2Stream } from '../../../../src/server/http2/stream.js';
import { ManualClock } from '../../../support/clocks.js';
import { BLOCK, FakeSocket, REQUEST } from './fake-socket.js';

describe('flow control', () => {
  const clock = new ManualClock();
  let socket: FakeSocket;
  let streams: Http2Stream[];
  let received: Buffer[];
  let events: string[];
  beforeEach(async () => {
    [streams, received, events] = [[], [], []];
    socket = new FakeSocket();
    const serve = (stream: Http2Stream) => {
      streams.push(stream);
      stream.setReceiver({
        onData: (bytes) => void received.push(bytes),
        onReady: () => void events.push(`${stream.id} sent, ${stream.unsentBytes} left`),
        onAbort: () => void events.push(`${stream.id} aborted`),
      });
    };
    new Http2Server({ serve, limits: DEFAULT_HTTP2_LIMITS, clock, log: silentLog }).accept(socket);
    socket.client.raw(PREFACE);
    socket.client.settings([[SETTING.initialWindowSize, 20_000]]);
    socket.client.headers(1, REQUEST, false);
    socket.client.headers(3, REQUEST, false);
    await socket.flush();
  });

  it('writes all frames of one iteration of the event loop at once', async () => {
    const before = socket.writes.length;
    for (const stream of streams) {
      stream.respond(BLOCK);
      stream.write(Buffer.alloc(10));
      stream.end(BLOCK);
    }
    socket.client.frame(FRAME.ping, 0, 0, Buffer.alloc(8));
    await socket.flush();
    expect(socket.writes.length).toBe(before + 1);
    expect(socket.received(FRAME.ping)).toHaveLength(1);
  });

  it('sends a response as the windows of its stream and of the connection permit', async () => {
    streams[0]?.respond(BLOCK);
    streams[0]?.write(Buffer.alloc(100_000));
    streams[0]?.end(BLOCK);
    await socket.flush();
    expect(socket.data).toBe(20_000);
    expect(streams[0]?.unsentBytes).toBe(80_000);
    socket.client.windowUpdate(1, 80_000);
    await socket.flush();
    expect(socket.data).toBe(65_535);
    socket.client.windowUpdate(0, 100_000);
    await socket.flush();
    expect(socket.data).toBe(100_000);
    expect(socket.received(FRAME.headers).map(({ flags }) => flags & FLAG.endStream)).toEqual([0, 1]);
    expect(streams[0]?.isClosed).toBe(true);
  });

  it('serves streams round-robin, and notifies them of progress', async () => {
    socket.client.settings([[SETTING.initialWindowSize, 1_000_000]]);
    await socket.flush();
    for (const stream of streams) {
      stream.respond(BLOCK);
      stream.write(Buffer.alloc(100_000));
    }
    await socket.flush();
    const before = socket.received(FRAME.data).length;
    socket.client.windowUpdate(0, 64 * 1024);
    await socket.flush();
    const sent = socket.received(FRAME.data).slice(before);
    expect(sent.map(({ stream }) => stream)).toEqual([1, 3, 1, 3]);
    expect(events.at(-1)).toMatch(/^[13] sent, \d+ left$/);
  });

  it('sends no more data while the socket is full, and discards the queue of a stream that is reset', async () => {
    socket.client.settings([[SETTING.initialWindowSize, 2 ** 30]]);
    socket.client.windowUpdate(0, 2 ** 30);
    await socket.flush();
    socket.isBlocked = true;
    streams[0]?.respond(BLOCK);
    for (let count = 0; count < 10; count++) streams[0]?.write(Buffer.alloc(100_000));
    await socket.flush();
    expect(socket.writableLength).toBeLessThan(300_000);
    expect(streams[0]?.unsentBytes).toBeGreaterThan(700_000);
    socket.client.reset(1, 8);
    await socket.flush();
    expect([streams[0]?.unsentBytes, events]).toEqual([0, ['1 aborted']]);
    socket.unblock();
    await socket.flush();
    expect(socket.data).toBeLessThan(300_000);
  });

  it('lets a client send as much as is read, and no more than a window to a stream that is paused', async () => {
    const part = Buffer.alloc(16_384);
    const sendWindow = async () => {
      for (let sent = 0; sent < STREAM_WINDOW; sent += part.length)
        socket.client.frame(FRAME.data, 0, 1, part);
      await socket.flush();
    };
    const grantedWindow = (id: number) =>
      socket
        .received(FRAME.windowUpdate)
        .filter(({ stream }) => stream === id)
        .reduce((sum, { payload }) => sum + payload.readUInt32BE(0), 0);
    await sendWindow();
    expect(grantedWindow(1)).toBe(STREAM_WINDOW);
    streams[0]?.setPaused(true);
    await sendWindow();
    expect(grantedWindow(1)).toBe(STREAM_WINDOW);
    streams[0]?.setPaused(false);
    await socket.flush();
    expect(grantedWindow(1)).toBe(2 * STREAM_WINDOW);
    expect(Buffer.concat(received)).toHaveLength(2 * STREAM_WINDOW);
    streams[0]?.setPaused(true);
    await sendWindow();
    socket.client.frame(FRAME.data, 0, 1, part);
    await socket.flush();
    expect(socket.received(FRAME.reset).map(({ payload }) => payload.readUInt32BE(0))).toEqual([3]);
  });

  it('closes a connection on which nothing but pings arrives', async () => {
    for (let count = 0; count < 10_001; count++) socket.client.frame(FRAME.ping, 0, 0, Buffer.alloc(8));
    await socket.flush();
    expect(socket.received(FRAME.goAway).map(({ payload }) => payload.readUInt32BE(4))).toEqual([11]);
    expect(events).toEqual(['1 aborted', '3 aborted']);
  });
});
