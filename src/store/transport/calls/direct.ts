import http, { type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type Clock, KeepAlive } from '../../../lib/io/index.ts';
import { framed } from '../../../proto/index.ts';
import { keepAliveLimits, type PeerLimits } from '../limits.ts';
import { connectError } from './connect-error.ts';
import { type ConnectDeps, connectSocket } from './dial.ts';

/*
 * A direct connection carries the message batches of one stream with gRPC's framing but without HTTP/2, which would
 * take most of the CPU time of a small batch (docs/decisions/0035). It begins as an HTTP/1.1 upgrade (RFC 9110, section
 * 7.8). The ticket, a token that the peer issued in the handshake, ties the connection to its gRPC stream.
 */

const PROTOCOL = 'confetd-messages';
const TICKET = 'confetd-ticket';

/** An empty message, to which the receiver responds with one byte. */
const PING = framed(Buffer.alloc(0));
const PONG = Buffer.alloc(1);

/** The client side of a direct connection. */
export class DirectConnection {
  readonly #socket: Socket;
  readonly #keepAlive: KeepAlive;

  constructor(socket: Socket, clock: Clock, limits: PeerLimits) {
    this.#socket = socket;
    // A firewall may drop the packets of this connection only, while HTTP/2 pings still succeed.
    this.#keepAlive = new KeepAlive(
      clock,
      keepAliveLimits(limits),
      () => socket.write(PING),
      () => this.destroy(),
    );
    socket.on('data', () => this.#keepAlive.onActivity());
    socket.on('close', () => this.#keepAlive.stop());
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  /** Returns false if the caller must wait for {@link onceDrained} before the next write. */
  write(frame: Buffer): boolean {
    return this.#socket.write(frame);
  }

  onceDrained(listener: () => void): void {
    this.#socket.once('drain', () => {
      this.#keepAlive.onActivity();
      listener();
    });
  }

  onceClosed(listener: () => void): void {
    if (this.#socket.destroyed) listener();
    else this.#socket.once('close', listener);
  }

  destroy(): void {
    this.#socket.destroy();
  }
}

/** Opens a direct connection for the stream that `ticket` names. Rejects with `unavailable`. */
export async function connectDirectly(
  url: string,
  ticket: string,
  deps: ConnectDeps,
  limits: PeerLimits,
  signal: AbortSignal,
): Promise<DirectConnection> {
  const { handshakeMs } = limits;
  const socket = await connectSocket(url, deps, 'http/1.1', handshakeMs, signal);
  return await new Promise((resolve, reject) => {
    const fail = (error: unknown): void => {
      timer.cancel();
      socket.destroy();
      reject(connectError(url, error));
    };
    const timer = deps.clock.schedule(handshakeMs, () => fail(new Error('no response to an upgrade')));
    const request = http.request({
      createConnection: () => socket,
      path: '/',
      headers: { connection: 'Upgrade', upgrade: PROTOCOL, [TICKET]: ticket },
    });
    request.on('error', fail);
    request.on('response', ({ statusCode }) => fail(new Error(`status ${statusCode} instead of an upgrade`)));
    request.on('upgrade', () => {
      timer.cancel();
      resolve(new DirectConnection(socket, deps.clock, limits));
    });
    request.end();
  });
}

/** The ticket in an upgrade request; undefined if the request isn't for a direct connection. */
export function requestedTicket({ headers }: IncomingMessage): string | undefined {
  const ticket = headers[TICKET];
  return headers.upgrade === PROTOCOL && typeof ticket === 'string' ? ticket : undefined;
}

export function acceptUpgrade(socket: Duplex): void {
  socket.write(`HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${PROTOCOL}\r\n\r\n`);
}

/** Responds to a ping, unless the sender has stopped reading: the responses would then pile up in memory. */
export function respondToPing(socket: Duplex): void {
  if (!socket.writableNeedDrain) socket.write(PONG);
}
