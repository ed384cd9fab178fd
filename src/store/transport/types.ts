import type { Delay } from '../../lib/io/index.js';
import type { Hello, PeerRequest, PeerResponse, Refusal } from '../../proto/generated/peer.js';
import type { Message } from '../../proto/generated/raft.js';

/** Another member and its addresses. */
export interface Peer {
  readonly id: bigint;
  /** Tried in turn. */
  readonly peerUrls: readonly string[];
}

/**
 * The network between members, as a member sees it. The real one uses gRPC (see grpc-network.ts); the simulator's
 * loses, delays, repeats and reorders messages behind the same interface.
 */
export interface PeerNetwork {
  /**
   * Sends a request to a peer URL, also before this member exists. Rejects with `unavailable` (nothing listens there,
   * or no response in time) or with the peer's error.
   */
  call(url: string, request: PeerRequest, timeoutMs: number): Promise<PeerResponse>;
  /** This member's connections to the others; must not be used before {@link connect}. */
  readonly transport: Transport;
  /** Connects a member: from now on `host` handles its peers' requests. May be called once. */
  connect(host: PeerHost): void;
}

/**
 * One member's connections to the others. No method waits for a peer, so a slow or failed peer doesn't affect the
 * others.
 */
export interface Transport {
  /** Sets the other members (without this one): connects to new ones and disconnects from removed ones. */
  setPeers(peers: readonly Peer[]): void;
  /**
   * Queues messages. Messages to the same receiver stay in order, except that small ones (heartbeats, votes, responses)
   * may overtake those with entries, which could otherwise delay them past an election on a slow connection. A
   * receiver's queue is limited by size: messages that don't fit are dropped and the receiver is reported as
   * unreachable; raft repeats what matters. A SNAP message starts a transfer of {@link PeerHost.openSnapshot}'s state
   * on a separate connection, one at a time per receiver; {@link PeerHost.snapshotSent} reports the result exactly once
   * for each SNAP message.
   */
  send(messages: readonly Message[]): void;
  /** Messages leave at the end of a turn of the event loop. This sends them now, before something that blocks it. */
  flush(): void;
  /** Rejects like {@link PeerNetwork.call}, and with `unavailable` for an unknown member. */
  call(to: bigint, request: PeerRequest, timeoutMs: number): Promise<PeerResponse>;
  /**
   * Clock.monotonicMs() since which the peer has been connected without interruption; undefined if it isn't connected.
   */
  activeSince(id: bigint): number | undefined;
  /** Checks now whether the process that opened a connection as this member still responds on it. */
  isResponsive(id: bigint): Promise<boolean>;
  /** Discards the queues. */
  close(): Promise<void>;
}

/** The connections that other members open to this one. */
export interface IncomingPeers {
  /** Ends the stream of a removed member; it learns the reason when it reconnects. */
  disconnect(id: bigint): void;
  /** See {@link Transport.isResponsive}. */
  isResponsive(id: bigint): Promise<boolean>;
}

/** Is told who opens and loses such connections. */
export interface IncomingPeerListener {
  /** A peer was admitted. */
  onPeerConnected(hello: Hello): void;
  /** The peer's stream has ended, and no newer one has replaced it. */
  onPeerDisconnected(id: bigint): void;
}

/** A copy of the state that is being sent (store/'s BackendCopy). */
export interface OutgoingSnapshot {
  readonly bytes: number;
  /** Can be read only once. A chunk is overwritten when the next one is requested. */
  chunks(): AsyncIterable<Buffer>;
  /**
   * Frees the copy's resources; must be called however reading ended. Removing the copy delays other users of the disk,
   * so callers that aren't in a hurry pass `rest`, which pauses between steps.
   */
  close(rest?: Delay): Promise<void>;
}

/** The member behind a transport, which handles everything that arrives. Methods don't throw unless documented. */
export interface PeerHost {
  /** A member's name for the log, or its ID. */
  memberName(id: bigint): string;
  /** Sent at the start of each connection; only its peer URLs and references may change. */
  readonly hello: Hello;
  /**
   * Whether the sender of a hello may talk to this member; checked at the start of each connection in either direction
   * and with each call, before anything else is processed. Resolves only after the peer's identity has been stored
   * durably.
   */
  admit(hello: Hello): Promise<Refusal>;
  /**
   * A peer has refused this member. If the reason is that its data directory can't be used, this member stops;
   * otherwise it retries.
   */
  onRejected(by: bigint, refusal: Refusal): void;
  /** Raft messages from an admitted peer, in the order of its stream. */
  receive(messages: readonly Message[]): void;
  /** Messages to this member may have been lost. */
  unreachable(id: bigint): void;
  /** The result of a transfer. */
  snapshotSent(to: bigint, succeeded: boolean): void;
  /** Creates a copy of the state for a slow member; the transport closes it. Rejects if no copy can be made. */
  openSnapshot(): Promise<OutgoingSnapshot>;
  /**
   * Receives the state from a leader: `message` is its SNAP message, `chunks` the copy. `chunks` throws if the stream
   * is cut off or its digest doesn't match; nothing is kept in that case. Resolves once the state has been stored
   * durably and raft has been notified; rejects otherwise. Only one at a time: a second one supersedes the first, which
   * rejects.
   */
  receiveSnapshot(message: Message, chunks: AsyncIterable<Buffer>): Promise<void>;
  /** Handles a call from an admitted peer; errors are in the response. Anyone may ask for `describe`. */
  handleCall(request: PeerRequest): Promise<PeerResponse>;
}
