/** TODO: what it is, what it guarantees, where to start reading. */

export { AdminGroup } from './authorization/admin-group.js';
export { ClientApi } from './client-api.js';
export { type BrowserPolicy, listedHosts, ownHosts } from './http/browser-policy.js';
export { PATH_FORMATTERS, type PathFormatters, pathRoutes } from './http/path-routes.js';
export { json, text } from './http/response.js';
export { httpRouter, type Route } from './http/router.js';
export type { PageFile, PageFiles } from './http/web-page.js';
export { certificateRejection } from './listener/certificate-policy.js';
export {
  type ConfiguredAddress,
  hostPort,
  isLoopback,
  parseListenUrl,
  unavailableAddressReason,
} from './listener/listen-url.js';
export {
  DAY_MS,
  EXPIRES_SOON_MS,
  type ListenerTls,
  renewableTls,
  type TlsFiles,
  type TlsPorts,
  type TlsProtocol,
} from './listener/tls-files.js';
export { HandshakeErrorLog, manageCertificates, tlsServerOptions } from './listener/tls-server.js';
export { checkPaths, memberHealth } from './methods/health.js';
export {
  livez,
  metrics,
  type PathMethods,
  type PathResults,
  publicStatus,
  renderReadiness,
} from './methods/http-paths.js';
export { method } from './methods/method.js';
export type { RenderControl } from './methods/render-control.js';
export { apiVersions } from './methods/versions.js';
export { registerCertificateMetrics } from './metrics/certificates.js';
export { type MemberMeters, registerMetrics, registerSnapshotMetrics } from './metrics/member.js';
export { registerRenderMetrics } from './metrics/render.js';
export { registerPeerTraffic } from './metrics/traffic.js';
export { PeerApi } from './peer-api.js';
export { GrpcNetwork } from './peers/grpc-network.js';
export { RenderApi } from './render-api.js';
