/**
 * The outgoing half of the network between members, like etcd's `rafthttp`. The incoming half is `server/peers/`.
 *
 * A member keeps one `Link` to each peer: a connection that begins with a mutual handshake and reconnects with backoff.
 * Sending never waits. Each link has a bounded queue, and a message that doesn't fit is dropped and reported, which
 * raft tolerates. Heartbeats and votes overtake queued entries, and snapshots use a connection of their own, so that
 * neither a slow peer nor a large transfer delays them.
 *
 * Start with the interfaces in `types.ts`, which the simulator also implements, then `transport.ts` and `link.ts`.
 */

export { connectError } from './calls/connect-error.ts';
export { connectHttp2, dial, type PeerTls } from './calls/dial.ts';
export { acceptUpgrade, requestedTicket, respondToPing } from './calls/direct.ts';
export { rejectionName } from './calls/handshake.ts';
export { type CalledMethod, type CallFailure, OutgoingCall } from './calls/outgoing-call.ts';
export { parsePeerUrl } from './calls/peer-url.ts';
export { unaryCall } from './calls/unary-call.ts';
export { DEFAULT_PEER_LIMITS, type PeerLimits } from './limits.ts';
export { MessageEncoder } from './message-encoder.ts';
export { type PeerStats, PeerTraffic } from './peer-traffic.ts';
export { snapshotChunks } from './snapshots/snapshot-stream.ts';
export { PeerTransport } from './transport.ts';
export type {
  IncomingPeerListener,
  IncomingPeers,
  OutgoingSnapshot,
  Peer,
  PeerHandler,
  PeerNetwork,
  Transport,
} from './types.ts';
