import { beforeEach, describe, expect, it } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { FLAG, FRAME, PREFACE, SETTING } from '../../../../src/server/http2/frames.js';
import { DEFAULT_HTTP2_LIMITS, STREAM_WINDOW } from '../../../../src/server/http2/limits.js';
import { Http2Server } from '../../../../src/server/http2/server.js';
import type { Http2Stream } from '../../../../src/server/http2/stream.js';
import { ManualClock } from '../../render/engine/rig.js';
import { BLOCK, REQUEST, Wire } from './fake-socket.js';

describe('flow control', () => {
  const clock = new ManualClock();
  let wire: Wire;
  let streams: Http2Stream[];
  let received: Buffer[];
  let events: string[];
  beforeEach(async () => {
    [streams, received, events] = [[], [], []];
    wire = new Wire();
    const serve = (stream: Http2Stream) => {
      streams.push(stream);
      stream.receiveWith({
        data: (bytes) => void received.push(bytes),
        sent: () => void events.push(`${stream.id} sent, ${stream.unsentBytes} left`),
        aborted: () => void events.push(`${stream.id} aborted`),
      });
    };
    new Http2Server({ serve, limits: DEFAULT_HTTP2_LIMITS, clock, log: silentLog }).take(wire);
    wire.client.raw(PREFACE);
    wire.client.settings([[SETTING.initialWindowSize, 20_000]]);
    wire.client.headers(1, REQUEST, false);
    wire.client.headers(3, REQUEST, false);
    await wire.turn();
  });

  it('gives all frames of a turn to the socket at once', async () => {
    const before = wire.writes.length;
    for (const stream of streams) {
      stream.respond(BLOCK);
      stream.write(Buffer.alloc(10));
      stream.end(BLOCK);
    }
    wire.client.frame(FRAME.ping, 0, 0, Buffer.alloc(8));
    await wire.turn();
    expect(wire.writes.length).toBe(before + 1);
    expect(wire.received(FRAME.ping)).toHaveLength(1);
  });

  it('sends a response as the windows of its stream and of the connection permit', async () => {
    streams[0]?.respond(BLOCK);
    streams[0]?.write(Buffer.alloc(100_000));
    streams[0]?.end(BLOCK);
    await wire.turn();
    expect(wire.data).toBe(20_000);
    expect(streams[0]?.unsentBytes).toBe(80_000);
    wire.client.windowUpdate(1, 80_000);
    await wire.turn();
    expect(wire.data).toBe(65_535);
    wire.client.windowUpdate(0, 100_000);
    await wire.turn();
    expect(wire.data).toBe(100_000);
    expect(wire.received(FRAME.headers).map(({ flags }) => flags & FLAG.endStream)).toEqual([0, 1]);
    expect(streams[0]?.isOver).toBe(true);
  });

  it('lets streams take turns, and tells them what was sent', async () => {
    wire.client.settings([[SETTING.initialWindowSize, 1_000_000]]);
    await wire.turn();
    for (const stream of streams) {
      stream.respond(BLOCK);
      stream.write(Buffer.alloc(100_000));
    }
    await wire.turn();
    const before = wire.received(FRAME.data).length;
    wire.client.windowUpdate(0, 64 * 1024);
    await wire.turn();
    const sent = wire.received(FRAME.data).slice(before);
    expect(sent.map(({ stream }) => stream)).toEqual([1, 3, 1, 3]);
    expect(events.at(-1)).toMatch(/^[13] sent, \d+ left$/);
  });

  it('sends no more data while the socket is full, and forgets what was meant for a client that leaves', async () => {
    wire.client.settings([[SETTING.initialWindowSize, 2 ** 30]]);
    wire.client.windowUpdate(0, 2 ** 30);
    await wire.turn();
    wire.isBlocked = true;
    streams[0]?.respond(BLOCK);
    for (let count = 0; count < 10; count++) streams[0]?.write(Buffer.alloc(100_000));
    await wire.turn();
    expect(wire.writableLength).toBeLessThan(300_000);
    expect(streams[0]?.unsentBytes).toBeGreaterThan(700_000);
    wire.client.reset(1, 8);
    await wire.turn();
    expect([streams[0]?.unsentBytes, events]).toEqual([0, ['1 aborted']]);
    wire.unblock();
    await wire.turn();
    expect(wire.data).toBeLessThan(300_000);
  });

  it('lets a client send as much as is read, and no more than a window to a stream that is paused', async () => {
    const part = Buffer.alloc(16_384);
    const sendWindow = async () => {
      for (let sent = 0; sent < STREAM_WINDOW; sent += part.length) wire.client.frame(FRAME.data, 0, 1, part);
      await wire.turn();
    };
    const windowOf = (id: number) =>
      wire
        .received(FRAME.windowUpdate)
        .filter(({ stream }) => stream === id)
        .reduce((sum, { payload }) => sum + payload.readUInt32BE(0), 0);
    await sendWindow();
    expect(windowOf(1)).toBe(STREAM_WINDOW);
    streams[0]?.pause(true);
    await sendWindow();
    expect(windowOf(1)).toBe(STREAM_WINDOW);
    streams[0]?.pause(false);
    await wire.turn();
    expect(windowOf(1)).toBe(2 * STREAM_WINDOW);
    expect(Buffer.concat(received)).toHaveLength(2 * STREAM_WINDOW);
    streams[0]?.pause(true);
    await sendWindow();
    wire.client.frame(FRAME.data, 0, 1, part);
    await wire.turn();
    expect(wire.received(FRAME.reset).map(({ payload }) => payload.readUInt32BE(0))).toEqual([3]);
  });

  it('closes a connection on which nothing but pings arrives', async () => {
    for (let count = 0; count < 10_001; count++) wire.client.frame(FRAME.ping, 0, 0, Buffer.alloc(8));
    await wire.turn();
    expect(wire.received(FRAME.goAway).map(({ payload }) => payload.readUInt32BE(4))).toEqual([11]);
    expect(events).toEqual(['1 aborted', '3 aborted']);
  });
});
