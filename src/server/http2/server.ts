import type { Duplex } from 'node:stream';
import { Connection, type ConnectionPorts } from './connection.js';
import { Memory } from './limits.js';

/** An HTTP/2 server for sockets that somebody else accepts. */
export class Http2Server {
  readonly #ports: ConnectionPorts;
  readonly #connections = new Set<Connection>();
  /** Connections that have something to send. */
  #due: Connection[] = [];

  constructor(ports: Omit<ConnectionPorts, 'due' | 'memory'>) {
    const due = (connection: Connection): void => {
      if (this.#due.push(connection) === 1) setImmediate(() => this.#flush());
    };
    this.#ports = { ...ports, due, memory: new Memory(ports.limits.maxHeldBytes) };
  }

  /** Takes over a socket from its first byte on. */
  take(socket: Duplex): void {
    const connection = new Connection(socket, this.#ports);
    const { memory } = this.#ports;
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

  /** Once per turn of the event loop: a write costs more than everything else in a short call. */
  #flush(): void {
    const connections = this.#due;
    this.#due = [];
    for (const connection of connections) connection.flush();
  }
}
