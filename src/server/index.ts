/**
 * Everything that accepts connections: from clients, from other members and from monitoring.
 *
 * A request passes through `listener/` (TCP, TLS, protocol detection), then `http2/` or `http/`, then one of the
 * protocols `grpc/`, `json-gateway/` and `v2-http/`. The protocols never call the member or the renderer. They call the
 * method table, `methods/table.ts`, in which each method states the permission that it requires; `authorization/`
 * checks it before the handler runs, and decides what a caller may see of a file (`authorization/visibility.ts`).
 * `peers/` receives Raft traffic, and `proxy/` forwards requests to a cluster.
 * `connection/` has what all protocols share: a client's address, and the memory budget for requests. Each part counts
 * in `metrics-registry/`; `metrics/` adds the state of the member and the renderer, and serves the metrics port.
 * `problems/` finds what is wrong with the member, and joins that with the renderer's problems into the daemon's one list.
 *
 * Unfinished requests and unsent responses are bounded in memory, so a slow client gets backpressure or is
 * disconnected. An unexpected error is logged, and its details are not sent to the client.
 *
 * Start with `client-api.ts`, which assembles a member's client port. `peer-api.ts` does that for the peer port, and
 * `render-api.ts` for a daemon without a member. `local-api.ts` serves the Unix socket of `confetctl status`.
 */

export { AdminGroup } from './authorization/admin-group.ts';
export { ConnectionAccounts } from './authorization/connection-accounts.ts';
export { ClientApi } from './client-api.ts';
export { type BrowserPolicy, listedHosts, ownHosts, readHostNames } from './http/browser-policy.ts';
export { readPage } from './http/page-files.ts';
export type { ServeStream } from './http2/stream.ts';
export { importLocalApi, importRenderApi } from './lazy.ts';
export { Exposure } from './listener/exposure.ts';
export { type BoundAddress, type ConfiguredAddress, parseListenUrl } from './listener/listen-url.ts';
export { selfSignedCertificate } from './listener/self-signed.ts';
export {
  type ListenerTls,
  lookAtListeners,
  type RenewableTls,
  renewableTls,
  type TlsDeps,
  type TlsProtocol,
} from './listener/tls-files.ts';
export { probeAddress, waitForAddresses } from './listener/wait-for-addresses.ts';
export type { LocalApi } from './local-api.ts';
export type { RenderControl } from './methods/render-control.ts';
export { apiVersions } from './methods/versions.ts';
export { metricsAddresses } from './metrics/addresses.ts';
export { registerCertificateMetrics } from './metrics/certificates.ts';
export { registerClusterMetrics } from './metrics/cluster.ts';
export { openMetricsListeners } from './metrics/listener.ts';
export {
  type MemberMeters,
  registerMemberCounts,
  registerMetrics,
  registerSnapshotMetrics,
} from './metrics/member.ts';
export { registerProblemMetric } from './metrics/problems.ts';
export { registerRenderMetrics } from './metrics/render.ts';
export { registerPeerTraffic } from './metrics/traffic.ts';
export { Registry } from './metrics-registry/registry.ts';
export { PeerApi } from './peer-api.ts';
export { GrpcNetwork } from './peers/grpc-network.ts';
export { checkPeerIdentity, peerListenerAccess } from './peers/peer-identity.ts';
export { type CertificateLook, certificateProblems } from './problems/certificates.ts';
export type { OwnProblems } from './problems/list.ts';
export { watchMemberProblems } from './problems/member.ts';
export type { RenderApi } from './render-api.ts';
