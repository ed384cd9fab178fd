import type { Duplex } from 'node:stream';
import { Connection, type ConnectionDeps } from './connection.js';
import { MemoryBudget } from './limits.js';
import type { Http2Stream } from './stream.js';

/** Is offered each request first, and returns whether it serves it. */
export type InterceptStream = (stream: Http2Stream) => boolean;

/** An HTTP/2 server for sockets that a listener has accepted. */
export class Http2Server {
  readonly #deps: ConnectionDeps;
  readonly #connections = new Set<Connection>();
  /** Connections that have something to send. */
  #dirty: Connection[] = [];

  constructor(deps: Omit<ConnectionDeps, 'scheduleFlush' | 'memory'>) {
    const scheduleFlush = (connection: Connection): void => {
      if (this.#dirty.push(connection) === 1) setImmediate(() => this.#flush());
    };
    this.#deps = { ...deps, scheduleFlush, memory: new MemoryBudget(deps.limits.maxBufferedBytes) };
  }

  /** Takes over a socket from its first byte on. */
  accept(socket: Duplex, intercept?: InterceptStream): void {
    const serve = (stream: Http2Stream): void => {
      if (intercept?.(stream) !== true) this.#deps.serve(stream);
    };
    const connection = new Connection(socket, { ...this.#deps, serve });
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
        connection.drain('the server is stopping');
        return closed;
      }),
    );
  }

  /** Runs once per iteration of the event loop, because a write costs more than everything else in a short call. */
  #flush(): void {
    const connections = this.#dirty;
    this.#dirty = [];
    for (const connection of connections) connection.flush();
  }
}
