/** TODO: what it is, what it guarantees, where to start reading. */

export { ClusterProxy } from './proxy.js';
export { SavedPeers } from './saved-peers.js';
