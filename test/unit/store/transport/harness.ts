import http from 'node:http';
import net, { type AddressInfo, type Socket } from 'node:net';
import { type Log, silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import {
  HandshakeResult,
  type Hello,
  type PeerRequest,
  type PeerResponse,
} from '../../../../src/proto/generated/peer.ts';
import { type Entry, EntryType, type Message, MessageType } from '../../../../src/proto/generated/raft.ts';
import { sniff } from '../../../../src/server/listener/sniff.ts';
import { GrpcNetwork } from '../../../../src/server/peers/grpc-network.ts';
import { createMessage } from '../../../../src/store/raft/message.ts';
import type { PeerLimits } from '../../../../src/store/transport/limits.ts';
import type { OutgoingSnapshot, PeerHandler, Transport } from '../../../../src/store/transport/types.ts';

/** Short timeouts, so that a lost connection is detected within a test. */
export const QUICK: Partial<PeerLimits> = {
  handshakeMs: 2_000,
  pingAfterMs: 50,
  // A busy machine must not look like a silent peer. Tests of silence set their own limit.
  closeAfterMs: 30_000,
  reconnectBackoff: { initialMs: 5, maxMs: 40 },
};

export function createHello(memberId: bigint, peerUrls: string[] = []): Hello {
  return {
    clusterId: 9n,
    memberId,
    instance: memberId,
    boot: 1,
    references: [],
    bootId: 1n,
    peerUrls,
    protocol: 1,
    logVersion: 1,
  };
}

export function message(from: bigint, to: bigint, fields: Partial<Message> = {}): Message {
  return createMessage(MessageType.APP, to, from, 3, { logTerm: 3, ...fields });
}

export function entry(index: number, data: Buffer): Entry {
  return { type: EntryType.NORMAL, term: 3, index, data };
}

/** An append with one entry of `bytes`. */
export function append(from: bigint, to: bigint, index: number, bytes: number): Message {
  return message(from, to, { index: index - 1, entries: [entry(index, Buffer.alloc(bytes, index))] });
}

/** A member that records everything that it receives. */
export class FakeHost implements PeerHandler {
  readonly hello: Hello;
  readonly received: Message[] = [];
  readonly batches: number[] = [];
  readonly unreachables: bigint[] = [];
  readonly rejections: [bigint, HandshakeResult][] = [];
  readonly sent: [bigint, boolean][] = [];
  readonly requests: PeerRequest[] = [];
  admission: (hello: Hello) => HandshakeResult | Promise<HandshakeResult> = () => HandshakeResult.ADMITTED;
  reply: (request: PeerRequest) => Promise<PeerResponse> = () =>
    Promise.resolve({ handshake: HandshakeResult.ADMITTED, error: undefined, kind: undefined });
  snapshot: () => Promise<OutgoingSnapshot> = () => Promise.reject(new Error('no snapshot here'));
  onSnapshot: (message: Message, chunks: AsyncIterable<Buffer>) => Promise<void> = () => Promise.resolve();
  onReceive: (messages: readonly Message[]) => void = () => {};
  #waiting: { done: () => boolean; resolve: () => void }[] = [];

  constructor(hello: Hello) {
    this.hello = hello;
  }

  memberName(id: bigint): string {
    return `m${id}`;
  }

  onCalled(): void {}

  async admit(hello: Hello): Promise<HandshakeResult> {
    return await this.admission(hello);
  }

  onRejected(by: bigint, handshake: HandshakeResult): void {
    this.rejections.push([by, handshake]);
    this.#checkWaiters();
  }

  receive(messages: readonly Message[]): void {
    this.received.push(...messages);
    this.batches.push(messages.length);
    this.onReceive(messages);
    this.#checkWaiters();
  }

  unreachable(id: bigint): void {
    this.unreachables.push(id);
    this.#checkWaiters();
  }

  snapshotSent(to: bigint, succeeded: boolean): void {
    this.sent.push([to, succeeded]);
    this.#checkWaiters();
  }

  openSnapshot(): Promise<OutgoingSnapshot> {
    return this.snapshot();
  }

  receiveSnapshot(announced: Message, chunks: AsyncIterable<Buffer>): Promise<void> {
    return this.onSnapshot(announced, chunks);
  }

  async handleCall(request: PeerRequest): Promise<PeerResponse> {
    this.requests.push(request);
    return await this.reply(request);
  }

  /** Resolves once `done` is true; it is evaluated after each callback of the transport. */
  until(done: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      if (done()) resolve();
      else this.#waiting.push({ done, resolve });
    });
  }

  #checkWaiters(): void {
    this.#waiting = this.#waiting.filter(({ done, resolve }) => {
      if (!done()) return true;
      resolve();
      return false;
    });
  }
}

/** A listener whose connections can be destroyed. */
export class Port {
  readonly port: number;
  readonly #server: net.Server;
  readonly #sockets = new Set<Socket>();

  private constructor(server: net.Server, port: number) {
    this.#server = server;
    this.port = port;
  }

  static async open(take: (socket: Socket) => void, port = 0): Promise<Port> {
    const server = net.createServer();
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    const opened = new Port(server, (server.address() as AddressInfo).port);
    server.on('connection', (socket) => {
      opened.#sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => opened.#sockets.delete(socket));
      socket.setNoDelay(true);
      take(socket);
    });
    return opened;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  get connections(): number {
    return this.#sockets.size;
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Destroys only the connection that was opened last. */
  cutLast(): void {
    [...this.#sockets].at(-1)?.destroy();
  }

  /** Stops reading from the connection that was opened last, without closing it. */
  silenceLast(): void {
    [...this.#sockets].at(-1)?.pause();
  }

  async close(): Promise<void> {
    this.cut();
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }
}

export interface NodeOptions {
  readonly limits?: Partial<PeerLimits>;
  readonly log?: Log;
  /** Whether only HTTP/2 reaches it. */
  readonly http2Only?: boolean;
  /** Replaces the default hello. */
  readonly hello?: Hello;
}

/** One member's network on a real port. */
export class PeerNode {
  readonly id: bigint;
  readonly clock = new NodeClock();
  readonly network: GrpcNetwork;
  readonly host: FakeHost;
  port: Port;
  readonly #accept: (socket: Socket) => void;
  #transport: Transport | undefined;

  private constructor(
    id: bigint,
    network: GrpcNetwork,
    port: Port,
    take: (socket: Socket) => void,
    hello: Hello,
  ) {
    this.id = id;
    this.network = network;
    this.port = port;
    this.#accept = take;
    this.host = new FakeHost(hello);
  }

  /** A member that listens and isn't connected yet. */
  static async listen(
    id: bigint,
    { limits, log, hello, http2Only = false }: NodeOptions = {},
  ): Promise<PeerNode> {
    const network = new GrpcNetwork({
      clock: new NodeClock(),
      log: log ?? silentLog,
      limits: { ...QUICK, ...limits },
    });
    const http1 = http.createServer((_, response) => response.writeHead(404).end());
    if (!http2Only) http1.on('upgrade', (...request) => void network.service.upgrade(...request));
    // The listener of a member does the same.
    const take = (socket: Socket): void =>
      sniff(socket, new NodeClock(), 5_000, (protocol) => {
        if (protocol === 'http2') network.service.accept(socket);
        else http1.emit('connection', socket);
      });
    const port = await Port.open(take);
    return new PeerNode(id, network, port, take, hello ?? createHello(id, [port.url]));
  }

  static async start(id: bigint, options?: NodeOptions): Promise<PeerNode> {
    const node = await PeerNode.listen(id, options);
    node.connect();
    return node;
  }

  connect(): void {
    this.network.connect(this.host);
    this.#transport = this.network.transport;
  }

  get transport(): Transport {
    if (this.#transport === undefined) throw new Error('not connected');
    return this.#transport;
  }

  /** Listens on the same port again. */
  async reopen(): Promise<void> {
    this.port = await Port.open(this.#accept, this.port.port);
  }

  async close(): Promise<void> {
    await this.#transport?.close();
    await this.port.close();
  }
}
