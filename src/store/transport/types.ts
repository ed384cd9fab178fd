import type { Delay } from '../../lib/io/index.ts';
import type { HandshakeResult, Hello, PeerRequest, PeerResponse } from '../../proto/generated/peer.ts';
import type { Message } from '../../proto/generated/raft.ts';

/** Another member and its addresses. */
export interface Peer {
  readonly id: bigint;
  /** Tried round-robin. */
  readonly peerUrls: readonly string[];
}

/**
 * The network between members, as a member sees it. The real implementation uses gRPC; the simulator's
 * drops, delays, duplicates and reorders messages.
 */
export interface PeerNetwork {
  /**
   * Sends a request to a peer URL, also before this member exists. Rejects with `unavailable` (nothing listens there,
   * or no response in time) or with the peer's error.
   */
  call(url: string, request: PeerRequest, timeoutMs: number): Promise<PeerResponse>;
  /** This member's connections to the others; must not be used before {@link connect}. */
  readonly transport: Transport;
  /** Connects a member: from now on `handler` handles its peers' requests. May be called once. */
  connect(handler: PeerHandler): void;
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
   * unreachable; raft repeats what matters. A SNAP message starts a transfer of {@link PeerHandler.openSnapshot}'s
   * state on a separate connection, one at a time per receiver; {@link PeerHandler.snapshotSent} reports the result
   * exactly once for each SNAP message.
   */
  send(messages: readonly Message[]): void;
  /** Messages are normally sent in a microtask. This sends them now, before an operation that blocks the event loop. */
  flush(): void;
  /** Rejects like {@link PeerNetwork.call}, and with `unavailable` for an unknown member. */
  call(to: bigint, request: PeerRequest, timeoutMs: number): Promise<PeerResponse>;
  /**
   * The monotonic time since which the peer has been connected without interruption; undefined if it isn't connected.
   */
  activeSince(id: bigint): number | undefined;
  /** Checks now whether the process that opened a connection as this member still responds on it. */
  isResponsive(id: bigint): Promise<boolean>;
  /** Closes all connections and discards queued messages. */
  close(): Promise<void>;
}

/** The connections that other members open to this one. */
export interface IncomingPeers {
  /** Ends the stream of a removed member; it learns the reason when it reconnects. */
  disconnect(id: bigint): void;
  /** See {@link Transport.isResponsive}. */
  isResponsive(id: bigint): Promise<boolean>;
}

/** Is notified when other members connect to this one and disconnect from it. */
export interface IncomingPeerListener {
  /** A peer has passed the handshake. */
  onPeerConnected(hello: Hello): void;
  /** The peer's stream has ended, and no newer one has replaced it. */
  onPeerDisconnected(id: bigint): void;
}

/** A copy of the state that is being sent; mvcc's `BackendCopy` implements this. */
export interface OutgoingSnapshot {
  readonly bytes: number;
  /** Can be read only once. A chunk is overwritten when the next one is requested. */
  chunks(): AsyncIterable<Buffer>;
  /**
   * Frees the copy's resources; must be called however reading ended. Removing the copy delays other users of the disk,
   * so callers that can wait pass `pause`, which is called between steps.
   */
  close(pause?: Delay): Promise<void>;
}

/**
 * The local member's handler of everything that the transport receives from peers. Methods don't throw unless
 * documented.
 */
export interface PeerHandler {
  /** A member's name for the log, or its ID. */
  memberName(id: bigint): string;
  /**
   * The handshake message that identifies this member at the start of each connection. Only its peer URLs and its list
   * of other members' directory IDs may change.
   */
  readonly hello: Hello;
  /**
   * Whether the sender of a hello may talk to this member; checked at the start of each connection in either direction
   * and with each call, before anything else is processed. Resolves only after the peer's identity has been stored
   * durably.
   */
  admit(hello: Hello): Promise<HandshakeResult>;
  /** A caller expects a member of its cluster at this address. It may be rejected afterwards. */
  onCalled(caller: Hello): void;
  /**
   * A peer has rejected this member's hello. The member stops if the reason is that its data directory can't be used;
   * otherwise the transport retries.
   */
  onRejected(by: bigint, reason: HandshakeResult): void;
  /** Raft messages from an admitted peer, in the order of its stream. */
  receive(messages: readonly Message[]): void;
  /** Messages to this member may have been lost. */
  unreachable(id: bigint): void;
  /** Reports the result of a snapshot transfer. */
  snapshotSent(to: bigint, succeeded: boolean): void;
  /** Creates a copy of the state for a slow member; the transport closes it. Rejects if no copy can be made. */
  openSnapshot(): Promise<OutgoingSnapshot>;
  /**
   * Receives the state from a leader: `message` is its SNAP message, `chunks` the copy. `chunks` throws if the stream
   * is truncated or its digest doesn't match; nothing is kept in that case. Resolves once the state has been stored
   * durably and raft has been notified; rejects otherwise. Only one at a time: a second one supersedes the first, which
   * rejects.
   */
  receiveSnapshot(message: Message, chunks: AsyncIterable<Buffer>): Promise<void>;
  /**
   * Handles a call from an admitted peer; errors are in the response. Anyone may call `describe`, without passing
   * {@link admit}.
   */
  handleCall(request: PeerRequest): Promise<PeerResponse>;
}
