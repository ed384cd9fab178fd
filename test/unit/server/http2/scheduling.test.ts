import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { FRAME, MAX_FRAME_BYTES, PREFACE, SETTING } from '../../../../src/server/http2/frames.js';
import { DEFAULT_HTTP2_LIMITS, SOCKET_DATA_LIMIT_BYTES } from '../../../../src/server/http2/limits.js';
import { Http2Server } from '../../../../src/server/http2/server.js';
import type { Http2Stream } from '../../../../src/server/http2/stream.js';
import { ManualClock } from '../../../support/clocks.js';
import { BLOCK, FakeSocket, REQUEST } from './fake-socket.js';

const READERS = 10;
const LARGE = Buffer.alloc(5_000_000);

describe('a connection with ten large responses for a slow client', () => {
  let socket: FakeSocket;
  let readers: Http2Stream[];
  let watch: Http2Stream;
  beforeEach(async () => {
    readers = [];
    socket = new FakeSocket();
    const serve = (stream: Http2Stream) => {
      stream.setReceiver({ onData() {}, onReady() {}, onAbort() {} });
      stream.respond(BLOCK);
      stream.kind = readers.length < READERS ? 'range' : 'watch';
      if (stream.kind === 'range') readers.push(stream);
      else watch = stream;
    };
    const clock = new ManualClock();
    new Http2Server({ serve, limits: DEFAULT_HTTP2_LIMITS, clock, log: silentLog }).accept(socket);
    socket.client.raw(PREFACE);
    socket.client.settings([[SETTING.initialWindowSize, 2 ** 30]]);
    socket.client.windowUpdate(0, 2 ** 30);
    for (let index = 0; index <= READERS; index++) socket.client.headers(2 * index + 1, REQUEST, true);
    await socket.flush();
    socket.isBlocked = true;
    for (const reader of readers) reader.write(LARGE);
    await socket.flush();
  });

  afterEach(() => void socket.destroy());

  it('holds back further reads, but no other kind of response', () => {
    expect(readers[0]?.isBackpressured()).toBe(true);
    expect(watch.isBackpressured()).toBe(false);
  });

  it('sends a short message after what the socket has, and one frame of each other stream', async () => {
    watch.write(Buffer.from('event'));
    socket.unblock();
    await socket.flush();
    const ahead = socket.received(FRAME.data).findIndex(({ stream }) => stream === watch.id);
    expect(ahead).toBe(SOCKET_DATA_LIMIT_BYTES / MAX_FRAME_BYTES + READERS);
  });

  it('passes their data to the socket without copying it', () => {
    socket.unblock();
    const views = socket.writes.filter(({ buffer }) => buffer === LARGE.buffer);
    expect(views.reduce((sum, { length }) => sum + length, 0)).toBe(socket.data);
    expect(socket.data).toBeGreaterThan(0);
  });

  it('sends queued messages of a stream in one frame', async () => {
    watch.write(Buffer.from('one '));
    watch.write([Buffer.from('two '), Buffer.from('three')]);
    socket.unblock();
    await socket.flush();
    const sent = socket.received(FRAME.data).filter(({ stream }) => stream === watch.id);
    expect(sent.map(({ payload }) => payload.toString())).toEqual(['one two three']);
  });
});
