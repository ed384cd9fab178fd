import { expect, it } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { FRAME, PREFACE } from '../../../../src/server/http2/frames.js';
import { DEFAULT_HTTP2_LIMITS } from '../../../../src/server/http2/limits.js';
import { Http2Server } from '../../../../src/server/http2/server.js';
import { ClientCall } from '../../../../src/server/proxy/client-call.js';
import { ManualClock } from '../../../support/clocks.js';
import { FakeSocket, REQUEST } from '../http2/fake-socket.js';

it('a request that no member reads counts as memory of the server', async () => {
  const socket = new FakeSocket();
  let hasEnded = false;
  new Http2Server({
    serve: (stream) => void new ClientCall(stream, () => (hasEnded = true)),
    limits: { ...DEFAULT_HTTP2_LIMITS, maxBufferedBytes: 50_000 },
    clock: new ManualClock(),
    log: silentLog,
  }).accept(socket);
  socket.client.raw(PREFACE);
  socket.client.settings([]);
  socket.client.headers(1, REQUEST, false);
  for (let frames = 0; frames < 8; frames++) socket.client.frame(FRAME.data, 0, 1, Buffer.alloc(16_000));
  await socket.flush();
  expect(socket.received(FRAME.reset).map(({ payload }) => payload.readUInt32BE(0))).toEqual([11]);
  expect(hasEnded).toBe(true);
});
