import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { FLAG, FRAME, PREFACE } from '../../../../src/server/http2/frames.js';
import { HeaderEncoder } from '../../../../src/server/http2/hpack/encoder.js';
import { DEFAULT_HTTP2_LIMITS } from '../../../../src/server/http2/limits.js';
import { Http2Server } from '../../../../src/server/http2/server.js';
import type { Http2Stream } from '../../../../src/server/http2/stream.js';
import { VirtualClock } from '../../../sim/clock.js';
import { BLOCK, FakeSocket, REQUEST } from './fake-socket.js';

let server: Http2Server;
let served: Http2Stream[];

beforeEach(() => {
  served = [];
  const serve = (stream: Http2Stream) => {
    served.push(stream);
    stream.respond(BLOCK, true);
  };
  server = new Http2Server({
    serve,
    limits: DEFAULT_HTTP2_LIMITS,
    clock: new VirtualClock(),
    log: silentLog,
  });
});
afterEach(() => void vi.restoreAllMocks());

async function connect(): Promise<FakeSocket> {
  const socket = new FakeSocket();
  server.accept(socket);
  socket.client.raw(PREFACE);
  socket.client.settings([]);
  await socket.flush();
  return socket;
}

it('a connection with many requests takes turns with the others', async () => {
  const [busy, other] = [await connect(), await connect()];
  // As many chunks as Node.js reads from a socket in one iteration of the event loop.
  let requests = 0;
  for (let chunks = 0; chunks < 32; chunks++) {
    while (busy.client.length < 2 ** 16) busy.client.headers(1 + 2 * requests++, REQUEST, true);
    busy.push(busy.client.take());
  }
  other.client.headers(1, REQUEST, true);
  await other.flush();
  expect(served.findIndex(({ socket }) => socket === other)).toBeLessThan(requests / 10);
  while (served.length <= requests) await busy.flush();
});

it('copies a header block once, however many frames it has', async () => {
  const socket = await connect();
  const block = Buffer.concat([REQUEST, new HeaderEncoder().encode(['x-a', 'a'.repeat(5_000)])]);
  socket.client.frame(FRAME.headers, FLAG.endStream, 1);
  for (let at = 0; at < block.length; at++) socket.client.frame(FRAME.continuation, 0, 1, block, at, at + 1);
  socket.client.frame(FRAME.continuation, FLAG.endHeaders, 1);
  const concat = vi.spyOn(Buffer, 'concat');
  await socket.flush();
  const copiedBytes = concat.mock.results.reduce((sum, { value }) => sum + value.length, 0);
  expect(copiedBytes).toBeLessThan(2 * block.length);
  expect(served.map(({ headers }) => headers.get('x-a')?.length)).toEqual([5_000]);
});
