import { afterEach, beforeEach, expect, it } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { FRAME, PREFACE } from '../../../../src/server/http2/frames.js';
import { DEFAULT_HTTP2_LIMITS } from '../../../../src/server/http2/limits.js';
import { Http2Server } from '../../../../src/server/http2/server.js';
import type { Http2Stream } from '../../../../src/server/http2/stream.js';
import { VirtualClock } from '../../../sim/clock.js';
import { frames } from '../http2-wire.js';
import { BLOCK, FakeSocket, REQUEST } from './fake-socket.js';

/** What grpc-go sends after each response. */
const BANDWIDTH_PROBE = Buffer.from('02041010090e0707', 'hex');

let clock: VirtualClock;
let socket: FakeSocket;
let stream: Http2Stream;

beforeEach(async () => {
  clock = new VirtualClock();
  socket = new FakeSocket();
  const serve = (opened: Http2Stream) => {
    stream = opened;
    stream.setReceiver({ onData() {}, onReady() {}, onAbort() {} });
  };
  new Http2Server({ serve, limits: DEFAULT_HTTP2_LIMITS, clock, log: silentLog }).accept(socket);
  socket.client.raw(PREFACE);
  socket.client.settings([]);
  socket.client.headers(1, REQUEST, true);
  await socket.flush();
  socket.writes.length = 0;
});

afterEach(() => void socket.destroy());

async function ping(payload: Buffer): Promise<void> {
  socket.client.frame(FRAME.ping, 0, 0, payload);
  await socket.flush();
}

const acknowledged = () => socket.received(FRAME.ping).map(({ payload }) => payload);

it('acknowledges a bandwidth probe once, in the same write as the next response', async () => {
  await ping(BANDWIDTH_PROBE);
  stream.respond(BLOCK);
  await socket.flush();
  await clock.advance(100);
  await socket.flush();
  expect(socket.writes.map((write) => frames(write).map(({ type }) => type))).toEqual([
    [FRAME.ping, FRAME.headers],
  ]);
  expect(acknowledged()).toEqual([BANDWIDTH_PROBE]);
});

it('acknowledges a bandwidth probe after 25 ms if there is no response', async () => {
  await ping(BANDWIDTH_PROBE);
  await clock.advance(25);
  await socket.flush();
  expect(acknowledged()).toEqual([BANDWIDTH_PROBE]);
});

it('acknowledges any other ping at once, and all in order', async () => {
  const payloads = [BANDWIDTH_PROBE, BANDWIDTH_PROBE, BANDWIDTH_PROBE, Buffer.alloc(8)];
  for (const payload of payloads) await ping(payload);
  expect(acknowledged()).toEqual(payloads);
});
