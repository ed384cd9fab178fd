/**
 * The proxy (`--proxy on` or `readonly`): a daemon without keys or a vote that forwards gRPC and HTTP requests to the
 * members of a cluster. It serves only its own renderer, liveness and metrics itself.
 *
 * It follows changes of the membership, saves the peer URLs across restarts, and skips members that fail. A request that
 * may have changed something is never sent twice. Requests aren't authorized here, except for `--admin-group` and the
 * read-only mode: the members check the client's own credentials.
 *
 * Start with `proxy.ts`, then `grpc-forwarder.ts` and `http-forwarder.ts`. `membership.ts` keeps `endpoints.ts` current.
 */

export { ClusterProxy } from './proxy.js';
export { SavedPeers } from './saved-peers.js';
