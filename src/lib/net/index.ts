/** Clients for HTTP and DNS, and certificates: reading them, reloading them when they change, and issuing them. */

export {
  DAY_MS,
  type DailyCheckDeps,
  EXPIRES_SOON_MS,
  repeatDaily,
  warnAboutValidity,
} from './certificate-expiry.js';
export { alternativeHostsOf, coversHost, hostNamesOf } from './certificate-names.js';
export {
  bundleValidity,
  chainValidity,
  readCertificates,
  type Validity,
  validityWithIssuers,
} from './certificate-validity.js';
export { nodeDns } from './dns.js';
export { hostCaOption } from './host-cas.js';
export { type ClientTlsOptions, HttpTimeoutError, HttpTransport, httpClient } from './http.js';
export { importHttp, importReloadableTls } from './lazy.js';
export { alternativeNames, certificateIn, certificateWithKey, type PemFile } from './pem.js';
export { loadReloadableTls } from './reloadable-tls.js';
export { type RevocationList, readRevocationList } from './revocation-list.js';
export { serverName } from './server-name.js';
export { type CertificateOptions, createCertificate, generatePrivateKey, privateKeyPem } from './x509.js';
