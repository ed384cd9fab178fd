/**
 * The proxy (`--proxy on` or `readonly`): a daemon without keys or a vote that forwards gRPC and HTTP requests to the
 * members of a cluster. The cluster may be confetd or etcd. The proxy serves its own renderer, the web page, the
 * JSON gateway, liveness and metrics itself.
 *
 * It follows changes of the membership, saves the peer URLs across restarts, and skips members that fail. A request that
 * may have changed something is never sent twice. Requests aren't authorized here, except for `--admin-group` and the
 * read-only mode: the members check the client's own token. The host's user is never lent to a client. For the
 * renderer, `render-authorizer.ts` asks the cluster what that token allows.
 *
 * Start with `proxy.ts`, then `grpc-forwarder.ts` and `http-forwarder.ts`. `membership.ts` keeps `endpoints.ts` current.
 */

export { isHttpUrl } from './member-urls.ts';
export { ClusterProxy, type ProxyDeps, type ProxyOptions } from './proxy.ts';
export type { ListKeys } from './render-authorizer.ts';
export { SavedPeers } from './saved-peers.ts';
