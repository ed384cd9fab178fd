/** TODO: what it is, what it guarantees, where to start reading. */

export { AdminGroup } from './authorization/admin-group.js';
export { ClientApi } from './client-api.js';
export { type BrowserPolicy, listedHosts, ownHosts, readHostNames } from './http/browser-policy.js';
export { readPage } from './http/page-files.js';
export { Exposure } from './listener/exposure.js';
export { type ConfiguredAddress, hostPort, parseListenUrl } from './listener/listen-url.js';
export { selfSignedCertificate } from './listener/self-signed.js';
export { type ListenerTls, renewableTls, type TlsPorts, type TlsProtocol } from './listener/tls-files.js';
export { probeAddress, waitForAddresses } from './listener/wait-for-addresses.js';
export type { RenderControl } from './methods/render-control.js';
export { apiVersions } from './methods/versions.js';
export { registerCertificateMetrics } from './metrics/certificates.js';
export {
  type MetricsListener,
  type MetricsSubjects,
  metricsAddresses,
  openListeners,
} from './metrics/listener.js';
export { type MemberMeters, registerMetrics, registerSnapshotMetrics } from './metrics/member.js';
export { registerRenderMetrics } from './metrics/render.js';
export { registerPeerTraffic } from './metrics/traffic.js';
export { PeerApi } from './peer-api.js';
export { GrpcNetwork } from './peers/grpc-network.js';
export { identityError, peerListenerOf } from './peers/peer-identity.js';
export { RenderApi } from './render-api.js';
