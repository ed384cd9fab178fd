/** TODO: what it is, what it guarantees, where to start reading. */

export { connectError } from './calls/connect-error.js';
export { connectHttp2, dial, type PeerTls } from './calls/dial.js';
export { acceptUpgrade, requestedTicket, respondToPing } from './calls/direct.js';
export { rejectionName } from './calls/handshake.js';
export { parsePeerUrl } from './calls/peer-url.js';
export { unaryCall } from './calls/unary-call.js';
export { DEFAULT_PEER_LIMITS, type PeerLimits } from './limits.js';
export { MessageEncoder } from './message-encoder.js';
export { type PeerStats, PeerTraffic } from './peer-traffic.js';
export { snapshotChunks } from './snapshots/snapshot-stream.js';
export { PeerTransport } from './transport.js';
export type {
  IncomingPeerListener,
  IncomingPeers,
  OutgoingSnapshot,
  Peer,
  PeerHost,
  PeerNetwork,
  Transport,
} from './types.js';
