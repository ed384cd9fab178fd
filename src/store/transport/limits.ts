import type { Backoff } from '../../lib/index.js';
import type { KeepAliveLimits } from '../../lib/io/index.js';

const KiB = 1024;
const MiB = 1024 * KiB;

/** Limits on the data that members buffer for each other, and timeouts. */
export interface PeerLimits {
  /**
   * Messages waiting for one connected peer, by their encoded size. They are references to entries in the log, not
   * copies: a batch is encoded when it is sent. As large as the amount that raft sends to a follower before it waits
   * for a response.
   */
  readonly queueBytes: number;
  /** The same without a connection: enough for votes and heartbeats; anything else would be stale on arrival. */
  readonly unconnectedBytes: number;
  /**
   * Maximum size of one write to a peer, unless a single message is larger. Urgent messages wait for at most one write,
   * and both sides process each write in one turn of their event loops.
   */
  readonly batchBytes: number;
  /** The largest batch that is accepted; larger messages aren't sent. Far above the largest request. */
  readonly receiveBytes: number;
  /** Flow-control window of a connection and of each of its streams: data in transit that hasn't been read. */
  readonly windowBytes: number;
  /** Time limit from the first packet until both sides have admitted each other. */
  readonly handshakeMs: number;
  /** The time without a sign of life after which a peer is pinged, and after which a connection is closed. */
  readonly pingAfterMs: number;
  readonly closeAfterMs: number;
  /** Backoff between failed connection attempts. Jitter is added. */
  readonly reconnectBackoff: Backoff;
  /** Maximum number of connected members that aren't in the local configuration yet. */
  readonly maxUnlistedPeers: number;
  /** Maximum number of concurrent calls to members without a connection, each on a connection of its own. */
  readonly maxOneOffCalls: number;
  /** Rate limit for all snapshot transfers from this member together; 0 for none. */
  readonly snapshotBytesPerSecond: number;
  readonly snapshotPartBytes: number;
  /** A transfer without progress for this long has failed, on both sides. */
  readonly snapshotStallMs: number;
  /** Time limit for a receiver to make the state durable after its last byte. */
  readonly snapshotReceiptMs: number;
}

export function keepAliveLimits({ pingAfterMs, closeAfterMs }: PeerLimits): KeepAliveLimits {
  return { intervalMs: pingAfterMs, timeoutMs: closeAfterMs - pingAfterMs };
}

export const DEFAULT_PEER_LIMITS: PeerLimits = {
  queueBytes: 64 * MiB,
  unconnectedBytes: MiB,
  batchBytes: 128 * KiB,
  receiveBytes: 64 * MiB,
  windowBytes: 2 * MiB,
  handshakeMs: 5_000,
  pingAfterMs: 2_000,
  closeAfterMs: 6_000,
  reconnectBackoff: { initialMs: 50, maxMs: 1_000 },
  maxUnlistedPeers: 8,
  maxOneOffCalls: 64,
  snapshotBytesPerSecond: 0,
  snapshotPartBytes: 128 * KiB,
  snapshotStallMs: 30_000,
  snapshotReceiptMs: 300_000,
};
