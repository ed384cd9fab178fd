import type { Duplex } from 'node:stream';
import { type ConnectionDeps, Http2Connection } from './connection.ts';
import { DEFAULT_HTTP2_LIMITS, type Http2Limits, MemoryBudget } from './limits.ts';
import type { Http2Stream } from './stream.ts';

/** Is offered each request first, and returns whether it serves it. */
export type InterceptStream = (stream: Http2Stream) => boolean;

/**
 * An HTTP/2 server for sockets that a listener has accepted. `node:http2` implements the protocol. This directory adds
 * what it lacks: one limit for the memory of all connections, backpressure across streams, keep-alive pings and a
 * graceful shutdown. See docs/decisions/0011.
 */
export class Http2Server {
  readonly #deps: ConnectionDeps;
  readonly #connections = new Set<Http2Connection>();

  constructor(deps: Omit<ConnectionDeps, 'memory' | 'limits'> & { readonly limits?: Partial<Http2Limits> }) {
    const limits = { ...DEFAULT_HTTP2_LIMITS, ...deps.limits };
    this.#deps = { ...deps, limits, memory: new MemoryBudget(limits.maxBufferedBytes) };
  }

  /** Takes over a socket from its first byte on. */
  accept(socket: Duplex, intercept?: InterceptStream): void {
    const serve = (stream: Http2Stream): void => {
      if (intercept?.(stream) !== true) this.#deps.serve(stream);
    };
    const connection = new Http2Connection(socket, { ...this.#deps, serve });
    const { memory } = this.#deps;
    memory.connections = this.#connections.add(connection).size;
    socket.on('close', () => {
      this.#connections.delete(connection);
      memory.connections = this.#connections.size;
    });
  }

  /** Accepts no more requests. Resolves when the active ones have ended and all connections are closed. */
  async drain(): Promise<void> {
    await Promise.all(
      [...this.#connections].map((connection) => {
        const closed = new Promise((resolve) => connection.socket.once('close', resolve));
        connection.drain();
        return closed;
      }),
    );
  }
}
