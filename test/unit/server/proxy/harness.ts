import { once } from 'node:events';
import http, { type RequestListener, type Server } from 'node:http';
import { type AddressInfo, connect, createServer, type Server as NetServer, type Socket } from 'node:net';
import { credentials, Client as GrpcClient } from '@grpc/grpc-js';
import { Client } from '../../../../src/client/client.ts';
import type { HttpRequest, SendHttp } from '../../../../src/lib/io/http.ts';
import type { Log } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../../src/lib/node/random.ts';
import { apiVersions } from '../../../../src/server/methods/versions.ts';
import { ClusterProxy, type ProxyOptions } from '../../../../src/server/proxy/proxy.ts';
import { ManualClock } from '../../../support/clocks.ts';

/** Collects warnings and messages. */
export class LogLines implements Log {
  readonly lines: string[] = [];
  readonly #add = (_fields: object, message: string): void => void this.lines.push(message);
  readonly info = this.#add;
  readonly warn = this.#add;
  readonly error = this.#add;
  debug(): void {}
}

/** Responds to requests for the members of a cluster at `http://peer:2380`. */
function membersAt(clientUrls: () => readonly string[]): SendHttp {
  return async ({ url }: HttpRequest) => {
    if (url.pathname !== '/members') return { status: 404, headers: {}, text: '' };
    const members = clientUrls().map((clientUrl, at) => ({
      id: at,
      peerURLs: [`http://peer${at}:2380`],
      clientURLs: [clientUrl],
    }));
    return { status: 200, headers: {}, text: JSON.stringify(members) };
  };
}

/** A proxy on a real port. */
export class ProxyHarness {
  readonly log = new LogLines();
  /** The proxy's time. */
  readonly clock = new ManualClock();
  readonly proxy: ClusterProxy;
  /** Serves the member list, as the peer URLs do. */
  readonly members: SendHttp;
  port = 0;
  #client: Client | undefined;
  #raw: GrpcClient | undefined;

  private constructor(members: () => readonly string[], options: Partial<ProxyOptions>, send?: SendHttp) {
    this.members = membersAt(members);
    this.proxy = new ClusterProxy(
      {
        peers: { peerUrls: ['http://peer:2380'], initial: [] },
        readOnly: false,
        hasStoreCredentials: false,
        restrictsRender: false,
        failureWaitMs: 5_000,
        refreshMs: 30_000,
        timeouts: { dialMs: 1_000, readMs: 0, writeMs: 5_000 },
        versions: apiVersions('3.6.17'),
        ...options,
      },
      {
        clock: this.clock,
        random: new NodeRandom(),
        log: this.log,
        send: send ?? this.members,
        saved: { write: async () => undefined },
        tls: undefined,
        listKeys: async () => [],
        page: async () => new Map(),
      },
    );
  }

  static async start(
    members: readonly string[] | (() => readonly string[]),
    options: Partial<ProxyOptions> = {},
    send?: SendHttp,
  ): Promise<ProxyHarness> {
    const harness = new ProxyHarness(typeof members === 'function' ? members : () => members, options, send);
    const [bound] = await harness.proxy.serve(['http://127.0.0.1:0'], 'elsewhere', undefined);
    harness.port = bound?.port ?? 0;
    return harness;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  get client(): Client {
    this.#client ??= new Client({ endpoints: [this.url], clock: new NodeClock(), random: new NodeRandom() });
    return this.#client;
  }

  /** A plain gRPC client, without retries. */
  get raw(): GrpcClient {
    this.#raw ??= new GrpcClient(`127.0.0.1:${this.port}`, credentials.createInsecure());
    return this.#raw;
  }

  async stop(): Promise<void> {
    this.#client?.close();
    this.#raw?.close();
    await this.proxy.close();
  }
}

/** An HTTP/1.1 server in the place of a member. */
export class FakeHttpMember {
  readonly #server: Server;

  private constructor(serve: RequestListener) {
    this.#server = http.createServer(serve);
  }

  static async start(serve: RequestListener, port = 0): Promise<FakeHttpMember> {
    const member = new FakeHttpMember(serve);
    await new Promise<void>((resolve) => member.#server.listen(port, '127.0.0.1', resolve));
    return member;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

/** A TCP relay in front of a member, which can drop its connections or hang, as when the member's host fails. */
export class TcpRelay {
  readonly #server: NetServer;
  readonly #sockets = new Set<Socket>();

  #hangs = false;

  private constructor(to: number) {
    this.#server = createServer((socket) => {
      const upstream = connect(to, '127.0.0.1');
      for (const side of [socket, upstream]) {
        this.#sockets.add(side);
        side.on('error', () => undefined);
        side.on('close', () => {
          socket.destroy();
          upstream.destroy();
        });
      }
      if (!this.#hangs) socket.pipe(upstream).pipe(socket);
    });
  }

  static async start(to: number): Promise<TcpRelay> {
    const relay = new TcpRelay(to);
    await new Promise<void>((resolve) => relay.#server.listen(0, '127.0.0.1', resolve));
    return relay;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Connections are accepted, but nothing gets through any more. Resolves when somebody has sent something. */
  hang(): Promise<unknown> {
    this.#hangs = true;
    for (const socket of this.#sockets) socket.unpipe().resume();
    return Promise.race([...this.#sockets].map((socket) => once(socket, 'data')));
  }

  async stop(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    if (this.#server.listening) await new Promise((resolve) => this.#server.close(resolve));
  }
}
