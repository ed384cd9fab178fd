import type { Backoff } from '../../lib/index.ts';
import type { KeepAliveLimits } from '../../lib/io/index.ts';

const KiB = 1024;
const MiB = 1024 * KiB;

/** Limits on the data that members buffer for each other, and timeouts. */
export interface PeerLimits {
  /**
   * Limit on the encoded size of the messages queued for one connected peer. As large as the amount that raft sends to
   * a follower before it waits for a response.
   */
  readonly queueBytes: number;
  /** The limit for a disconnected peer: enough for votes and heartbeats. Anything else would be stale on arrival. */
  readonly unconnectedBytes: number;
  /**
   * Maximum size of one write to a peer, unless a single message is larger. Urgent messages wait for at most one write,
   * and both sides process each write without yielding to the event loop.
   */
  readonly batchBytes: number;
  /** The largest batch that is accepted; larger messages aren't sent. Far above the largest request. */
  readonly receiveBytes: number;
  /** Flow-control window of a connection and of each of its streams: data in transit that hasn't been read. */
  readonly windowBytes: number;
  /** Time limit from the first packet until both sides have admitted each other. */
  readonly handshakeMs: number;
  /** A peer from which nothing has arrived for this long is pinged. */
  readonly pingAfterMs: number;
  /** A connection on which nothing has arrived for this long is closed. */
  readonly closeAfterMs: number;
  /** Backoff between failed connection attempts. Jitter is added. */
  readonly reconnectBackoff: Backoff;
  /** Maximum number of connected members that aren't in the local configuration yet. */
  readonly maxUnlistedPeers: number;
  /** Maximum number of concurrent calls to disconnected members; each opens a connection of its own. */
  readonly maxOneOffCalls: number;
  /** Rate limit for all snapshot transfers from this member together; 0 for none. */
  readonly snapshotBytesPerSecond: number;
  /** At most one part is sent per iteration of the event loop, so small parts slow a busy leader's transfer. */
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
  snapshotPartBytes: 256 * KiB,
  snapshotStallMs: 30_000,
  snapshotReceiptMs: 300_000,
};
