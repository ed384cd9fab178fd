/** TODO: what it is, what it guarantees, where to start reading. */

export { AdminGroup } from './accounts/admin-group.js';
export { ClientApi } from './client-api.js';
export { listedHosts, ownHosts } from './http/allowed-hosts.js';
export { json, text } from './http/answer.js';
export type { BrowserPolicy } from './http/browsers.js';
export type { PageFile, PageFiles } from './http/page.js';
export { pathRoutes, type Words } from './http/path-routes.js';
export type { Route } from './http/route.js';
export { httpRouter } from './http/router.js';
export { PATH_WORDS } from './http/words.js';
export { checkPaths, memberHealth } from './methods/health.js';
export { method } from './methods/method.js';
export {
  forAnyone,
  livez,
  metrics,
  type PathAnswers,
  type PathMethods,
  renderReadiness,
} from './methods/paths.js';
export type { RenderControl } from './methods/renderer/render-control.js';
export { apiVersions } from './methods/versions.js';
export { registerCertificateMetrics } from './metrics/certificates.js';
export { type MemberMeters, registerMetrics, registerSnapshotMetrics } from './metrics/metrics.js';
export { registerRenderMetrics } from './metrics/render-metrics.js';
export { registerPeerTraffic } from './metrics/traffic.js';
export { PeerApi } from './peer-api.js';
export { GrpcNetwork } from './peers/grpc-network.js';
export { certificateRefusal } from './port/certificate-refusal.js';
export {
  hostPort,
  isLoopback,
  parseListenUrl,
  type WantedAddress,
  whyAddressIsMissing,
} from './port/listen-url.js';
export {
  DAY_MS,
  EXPIRES_SOON_MS,
  type ListenerTls,
  renewableTls,
  type TlsFiles,
  type TlsPorts,
  type TlsProtocol,
} from './port/tls.js';
export { TlsRefusals } from './port/tls-refusals.js';
export { guard, tlsServerOptions } from './port/tls-server.js';
export { RenderApi } from './render-api.js';
