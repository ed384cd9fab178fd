import { once } from 'node:events';
import http2, { type ClientHttp2Session, type ClientHttp2Stream, type OutgoingHttpHeaders } from 'node:http2';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { DEFAULT_HTTP2_LIMITS, type Http2Limits } from '../../../../src/server/http2/limits.ts';
import { Http2Server } from '../../../../src/server/http2/server.ts';
import type { ServeStream } from '../../../../src/server/http2/stream.ts';
import { ManualClock } from '../../../support/clocks.ts';

/** Starts an HTTP/2 server on a free port, until the end of the test. */
export async function startServer(
  serve: ServeStream,
  limits: Partial<Http2Limits> = {},
  clock = new ManualClock(),
) {
  const server = new Http2Server({
    serve,
    limits: { ...DEFAULT_HTTP2_LIMITS, ...limits },
    clock,
    log: silentLog,
  });
  const listener = createServer({ allowHalfOpen: true }, (socket) => {
    sockets.push(socket);
    server.accept(socket);
  });
  const sockets: Socket[] = [];
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    listener.close();
    for (const socket of sockets) socket.destroy();
  });
  const { port } = listener.address() as AddressInfo;

  async function connect(settings: http2.Settings = {}): Promise<ClientHttp2Session> {
    const session = http2.connect(`http://127.0.0.1:${port}`, { settings }).on('error', () => {});
    onTestFinished(() => session.destroy());
    await roundTrips(session);
    return session;
  }
  return { server, clock, port, sockets, connect };
}

/** Starts a request whose body stays open. */
export function post(session: ClientHttp2Session, headers: OutgoingHttpHeaders = {}): ClientHttp2Stream {
  return session.request({ ':method': 'POST', ...headers }).on('error', () => {});
}

/** Resolves when the other side has read what was sent, and this side what the other has sent in return. */
export async function roundTrips(session: http2.Http2Session): Promise<void> {
  if (session.connecting) await once(session, 'connect');
  for (let count = 0; count < 10; count++) await new Promise((resolve) => session.ping(resolve));
}

/** Reads a stream to its end, and returns the error code with which it was closed. */
export function resetCode(stream: ClientHttp2Stream): Promise<number> {
  stream.on('error', () => {}).resume();
  return new Promise((resolve) => stream.on('close', () => resolve(stream.rstCode)));
}
