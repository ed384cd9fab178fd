import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { withTimeout } from '../../lib/io/index.ts';
import {
  HandshakeResult,
  type Hello,
  type PeerRequest,
  type PeerResponse,
  PeerService,
  type SnapshotResponse,
  type Welcome,
} from '../../proto/generated/peer.ts';
import {
  acceptUpgrade,
  type IncomingPeerListener,
  type IncomingPeers,
  type PeerHandler,
  rejectionName,
  requestedTicket,
} from '../../store/transport/index.ts';
import type { StreamCall } from '../grpc/call.ts';
import { grpcServer } from '../grpc/server.ts';
import { Http2Server, type InterceptStream } from '../http2/server.ts';
import type { Http2Service } from '../listener/listener.ts';
import {
  type Admit,
  IncomingMessages,
  type PeerServerDeps,
  type StreamTracker,
} from './incoming-messages.ts';
import { IncomingSnapshot } from './incoming-snapshot.ts';

const MAX_STREAMS = 256;
/** Large enough for one chunk of a snapshot, which then needs less copying than with frames of 16 KiB. */
const FRAME_BYTES = 256 * 1024;

/** Batches are decoded by their stream, because they may also arrive without gRPC. */
const DEFINITION = {
  ...PeerService,
  messages: { ...PeerService.messages, requestDeserialize: (bytes: Buffer) => bytes },
};

/** The gRPC service that members offer each other, on connections that a listener accepts. */
export class PeerServer implements Http2Service, IncomingPeers, StreamTracker {
  readonly #deps: PeerServerDeps;
  readonly #server: Http2Server;
  /** The newest stream of each admitted member. */
  readonly #streams = new Map<bigint, IncomingMessages>();
  /**
   * The streams to which no direct connection (an upgraded HTTP/1.1 connection that bypasses gRPC) is attached yet, by
   * their tickets: the random tokens with which peers request one.
   */
  readonly #tickets = new Map<string, IncomingMessages>();
  #localMember: PeerHandler | undefined;
  #peerListener: IncomingPeerListener | undefined;
  /** The newest snapshot transfer to this member. */
  #transfer: IncomingSnapshot | undefined;

  constructor(deps: PeerServerDeps) {
    const { clock, log, limits } = deps;
    this.#deps = deps;
    const handlers = {
      messages: (call: StreamCall<Welcome>) => new IncomingMessages(call, deps, this.#admit, this),
      installSnapshot: (call: StreamCall<SnapshotResponse>) =>
        new IncomingSnapshot(call, deps, this.#admit, this.#replaceTransfer),
      call: (request: PeerRequest) => this.#handleCall(request),
    };
    this.#server = new Http2Server({
      serve: grpcServer([{ definition: DEFINITION, handlers }], {
        clock,
        log,
        maxReceiveBytes: limits.receiveBytes,
        firstRequestMs: limits.handshakeMs,
      }),
      limits: {
        maxConcurrentStreams: MAX_STREAMS,
        maxFrameBytes: FRAME_BYTES,
        streamWindow: limits.windowBytes,
        keepaliveIntervalMs: limits.pingAfterMs,
        keepaliveTimeoutMs: limits.closeAfterMs - limits.pingAfterMs,
      },
      clock,
      log,
    });
  }

  /** Sets the member that handles requests. Until then, peers get the response that the member is starting. */
  connect(localMember: PeerHandler, peerListener: IncomingPeerListener): void {
    this.#localMember = localMember;
    this.#peerListener = peerListener;
  }

  accept(socket: Duplex, intercept?: InterceptStream): void {
    this.#server.accept(socket, intercept);
  }

  /** Takes over a connection from an HTTP/1.1 server if the request to upgrade it has a valid ticket. */
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): boolean {
    const ticket = requestedTicket(request) ?? '';
    const stream = this.#tickets.get(ticket);
    if (stream === undefined) return false;
    this.#tickets.delete(ticket);
    socket.unshift(head);
    acceptUpgrade(socket);
    stream.readDirectly(socket);
    return true;
  }

  async drain(): Promise<void> {
    for (const stream of this.#streams.values()) stream.end();
    this.#transfer?.stop();
    await this.#server.drain();
  }

  disconnect(id: bigint): void {
    this.#streams.get(id)?.end();
  }

  async isResponsive(id: bigint): Promise<boolean> {
    const stream = this.#streams.get(id);
    if (stream === undefined) return false;
    const { clock, limits } = this.#deps;
    const acknowledged = new Promise<boolean>((resolve) => stream.ping(() => resolve(true)));
    return (await withTimeout(clock, limits.pingAfterMs, acknowledged)) ?? false;
  }

  onStreamOpened(stream: IncomingMessages, hello: Hello): void {
    const previous = this.#streams.get(hello.memberId);
    this.#streams.set(hello.memberId, stream);
    this.#tickets.set(stream.ticket, stream);
    // Whatever is still in flight on the previous stream is older than anything on the new one.
    previous?.end();
    this.#peerListener?.onPeerConnected(hello);
  }

  onStreamClosed(stream: IncomingMessages, { memberId: id }: Hello): void {
    this.#tickets.delete(stream.ticket);
    if (this.#streams.get(id) !== stream) return;
    this.#streams.delete(id);
    this.#peerListener?.onPeerDisconnected(id);
  }

  /** Checks a peer's hello, the handshake message that identifies it and its cluster. */
  readonly #admit: Admit = async (hello, to) => {
    const localMember = this.#localMember;
    if (localMember === undefined) return HandshakeResult.STARTING;
    if (hello === undefined) return HandshakeResult.OTHER_PROTOCOL;
    localMember.onCalled(hello);
    if (to !== 0n && to !== localMember.hello.memberId) return HandshakeResult.OTHER_MEMBER;
    const handshake = await localMember.admit(hello);
    return handshake === HandshakeResult.ADMITTED ? { localMember, hello } : handshake;
  };

  /**
   * Stops the previous snapshot transfer: the new snapshot supersedes it, and a leader that sends a second one has
   * abandoned the first.
   */
  readonly #replaceTransfer = async (transfer: IncomingSnapshot): Promise<void> => {
    const previous = this.#transfer;
    this.#transfer = transfer;
    previous?.stop();
    await previous?.ended;
  };

  async #handleCall(request: PeerRequest): Promise<PeerResponse> {
    const isDescribe = request.kind?.$case === 'describe';
    if (isDescribe && this.#localMember !== undefined) return await this.#localMember.handleCall(request);
    const outcome = await this.#admit(request.hello, request.to);
    if (typeof outcome === 'object') return await outcome.localMember.handleCall(request);
    const message =
      outcome === HandshakeResult.STARTING
        ? 'the member is starting'
        : `the member rejected the request: ${rejectionName(outcome)}`;
    return { handshake: outcome, error: { code: 'unavailable', message }, kind: undefined };
  }
}
