import { once } from 'node:events';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import { issueKeyPair } from '../../e2e/services/tls.ts';

/** What an upstream has seen of a request. */
export interface Answer {
  /** The server's name, the address that it has reached, and the protocols. */
  readonly route: string;
  /** Whether the connection had served another request before. */
  readonly isReused: boolean;
}

/** Requests that get their answers only when they are released. */
export interface Gate {
  /** The value of the header `x-gate` that makes a request wait. */
  readonly id: string;
  readonly waiting: (() => void)[];
  release(): void;
}

/** How long a request for `/slow` takes. */
const SLOW_MS = 10;
const ADDRESSES = ['127.0.0.1', '127.0.0.1', '127.0.0.2', '127.0.0.3'];

/** The servers behind HAProxy. Each one speaks HTTP/1.1 and HTTP/2, with or without TLS and the PROXY protocol. */
export class Upstreams {
  readonly endpoints: string[] = [];
  /** Their certificate and its key. */
  readonly pem: string;
  readonly #listeners: Server[] = [];
  readonly #gates = new Map<string, Gate>();
  readonly #secureContext: SecureContext;
  #nextGate = 0;

  private constructor(pem: string) {
    this.pem = pem;
    this.#secureContext = createSecureContext({ cert: pem, key: pem });
  }

  static async start(): Promise<Upstreams> {
    const { crt, key } = await issueKeyPair();
    const upstreams = new Upstreams(`${crt}${key}`);
    for (const address of ADDRESSES) {
      const listener = createServer({ noDelay: true }, (socket) => {
        upstreams.#accept(socket, [`${socket.localAddress}:${socket.localPort}`]);
      }).listen(0, address);
      await once(listener, 'listening');
      upstreams.#listeners.push(listener);
      upstreams.endpoints.push(`${address}:${(listener.address() as AddressInfo).port}`);
    }
    return upstreams;
  }

  gate(): Gate {
    const id = String(this.#nextGate++);
    const waiting: (() => void)[] = [];
    const release = (): void => {
      this.#gates.delete(id);
      for (const respond of waiting) respond();
    };
    const gate = { id, waiting, release };
    this.#gates.set(id, gate);
    return gate;
  }

  stop(): void {
    for (const listener of this.#listeners) listener.close();
  }

  /** Recognizes the next protocol by its first bytes. */
  #accept(socket: Socket, route: readonly string[]): void {
    socket.on('error', () => {});
    socket.once('data', (data: Buffer) => {
      socket.pause();
      const start = data.toString('latin1', 0, 5);
      const proxy = proxyHeader(data);
      socket.unshift(data.subarray(proxy?.length ?? 0));
      if (proxy !== undefined) return this.#accept(socket, [...route, proxy.name]);
      if (data[0] !== 0x16) return this.#serve(socket, start === 'PRI *', route);
      const options = {
        isServer: true,
        secureContext: this.#secureContext,
        ALPNProtocols: ['h2', 'http/1.1'],
      };
      const secure = new TLSSocket(wrap(socket), options).on('error', () => {});
      secure.once('secure', () => {
        const sni = (secure as { servername?: unknown }).servername;
        this.#accept(secure, [...route, `${secure.getProtocol()} ${String(sni)}`]);
      });
    });
    socket.resume();
  }

  #serve(socket: Socket, isHttp2: boolean, route: readonly string[]): void {
    let requests = 0;
    const handle = (
      { headers, httpVersion, url }: Pick<http.IncomingMessage, 'url' | 'headers' | 'httpVersion'>,
      response: { end(body: string): unknown },
    ): void => {
      const answer: Answer = {
        route: [headers['x-name'], ...route, `HTTP/${httpVersion}`].join(' '),
        isReused: requests++ > 0,
      };
      const respond = (): void => void response.end(JSON.stringify(answer));
      const gate = this.#gates.get(String(headers['x-gate']));
      if (url === '/slow') setTimeout(respond, SLOW_MS);
      else if (gate === undefined) respond();
      else gate.waiting.push(respond);
    };
    const server = isHttp2 ? http2.createServer(handle) : http.createServer({ keepAliveTimeout: 0 }, handle);
    server.emit('connection', wrap(socket));
  }
}

/** Node's servers read from the descriptor of a socket, and would miss the bytes that were put back. */
function wrap(socket: Socket): Duplex {
  // @ts-expect-error Node.js accepts a pair of its own streams, but its types list only web streams.
  return Duplex.from({ readable: socket, writable: socket }).on('error', () => {});
}

function proxyHeader(data: Buffer): { readonly name: string; readonly length: number } | undefined {
  const start = data.toString('latin1', 0, 5);
  if (start === 'PROXY') return { name: 'proxy-v1', length: data.indexOf('\n') + 1 };
  return start === '\r\n\r\n\0' ? { name: 'proxy-v2', length: 16 + data.readUInt16BE(14) } : undefined;
}
