import { once } from 'node:events';
import {
  type ClientHttp2Session,
  connect,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { framed, MESSAGE_PREFIX_BYTES } from '../src/proto/grpc-framing.ts';
import { PATHS, putAll } from './messages.ts';

export interface ConnectionOptions {
  /** How long the server may take to accept the connection. */
  readonly timeoutMs?: number;
  /** The authentication token to send with each call. */
  readonly token?: string;
}

const HEADERS = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' };

/** Makes unary gRPC calls over several connections, for the measurements that don't use etcd's Go client. */
export class LoadClient {
  readonly #sessions: readonly ClientHttp2Session[];
  readonly #headers: OutgoingHttpHeaders;
  #next = 0;

  private constructor(sessions: readonly ClientHttp2Session[], token: string | undefined) {
    this.#sessions = sessions;
    this.#headers = { ...HEADERS, token };
  }

  /** `endpoint` is HOST:PORT. Calls use the connections round-robin. */
  static async connect(
    endpoint: string,
    connections = 1,
    { timeoutMs = 30_000, token }: ConnectionOptions = {},
  ): Promise<LoadClient> {
    // The calls of a session report its errors.
    const open = () => connect(`http://${endpoint}`, { maxSessionMemory: 1_000 }).on('error', () => {});
    const sessions = Array.from({ length: connections }, open);
    const client = new LoadClient(sessions, token);
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      await Promise.all(sessions.map((session) => once(session, 'remoteSettings', { signal })));
    } catch (error) {
      client.close();
      throw error;
    }
    return client;
  }

  /** Makes one call; `onResponse` receives the length of the response message. */
  start(
    path: string,
    message: Uint8Array,
    onResponse: (error: Error | undefined, responseBytes: number) => void,
  ): void {
    this.call(path, message).then(
      ({ length }) => onResponse(undefined, length),
      (error: Error) => onResponse(error, 0),
    );
  }

  /** Makes one call and returns the bytes of the response. */
  call(path: string, message: Uint8Array): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const session = this.#sessions[this.#next++ % this.#sessions.length] as ClientHttp2Session;
      const stream = session.request({ ...this.#headers, ':path': path }).end(framed(message));
      const chunks: Buffer[] = [];
      let last: IncomingHttpHeaders = {};
      const onHeaders = (headers: IncomingHttpHeaders) => (last = headers);
      stream.on('response', onHeaders).on('trailers', onHeaders).on('error', reject);
      stream.on('data', (chunk: Buffer) => chunks.push(chunk));
      stream.on('close', () => {
        if (last['grpc-status'] === '0') resolve(Buffer.concat(chunks).subarray(MESSAGE_PREFIX_BYTES));
        else
          reject(new Error(`${path}: ${String(last['grpc-message'] ?? 'the call ended without a status')}`));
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
    for (const session of this.#sessions) session.destroy();
  }
}
