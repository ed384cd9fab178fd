import { Connection, type ConnectionOptions } from './grpc-connection.js';
import { PATHS, putAll } from './messages.js';

/** The gRPC client for the measurements that don't use etcd's Go client, over several connections. */
export class LoadClient {
  readonly #connections: readonly Connection[];
  #next = 0;

  private constructor(connections: readonly Connection[]) {
    this.#connections = connections;
  }

  /** `endpoint` is HOST:PORT. Calls use the connections round-robin. */
  static async connect(endpoint: string, connections = 1, options?: ConnectionOptions): Promise<LoadClient> {
    const [host, port] = endpoint.split(':') as [string, string];
    const opened = await Promise.allSettled(
      Array.from({ length: connections }, () => Connection.open(host, Number(port), options)),
    );
    const client = new LoadClient(
      opened.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])),
    );
    const failed = opened.find((result) => result.status === 'rejected');
    if (failed !== undefined) {
      client.close();
      throw failed.reason;
    }
    return client;
  }

  /** Makes one unary call over the next connection; `done` receives the length of the response message. */
  start(
    path: string,
    message: Uint8Array,
    done: (error: Error | undefined, responseBytes: number) => void,
  ): void {
    let responseBytes = 0;
    this.#connection().call(path, message, {
      message: (bytes) => {
        responseBytes = bytes.length;
      },
      end: (error) => done(error, responseBytes),
    });
  }

  /** Makes one unary call and returns the bytes of the response. */
  call(path: string, message: Uint8Array): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      let response: Buffer = Buffer.alloc(0);
      this.#connection().call(path, message, {
        message: (bytes) => {
          response = Buffer.from(bytes);
        },
        end: (error) => (error === undefined ? resolve(response) : reject(error)),
      });
    });
  }

  /** Puts all pairs, by default 100 per transaction (servers allow 128), with 32 transactions at a time. */
  async loadAll(pairs: Iterable<readonly [string, Buffer | string]>, perTransaction = 100): Promise<void> {
    const source = pairs[Symbol.iterator]();
    const load = async () => {
      for (;;) {
        const batch: (readonly [string, Buffer | string])[] = [];
        while (batch.length < perTransaction) {
          const next = source.next();
          if (next.done === true) break;
          batch.push(next.value);
        }
        if (batch.length === 0) return;
        await this.call(PATHS.txn, putAll(batch));
      }
    };
    await Promise.all(Array.from({ length: 32 }, load));
  }

  /** Calls in progress fail. */
  close(): void {
    for (const connection of this.#connections) connection.close();
  }

  #connection(): Connection {
    const connection = this.#connections[this.#next++ % this.#connections.length];
    if (connection === undefined) throw new Error('no connection');
    return connection;
  }
}
