/** Clients for HTTP and DNS, and certificates: reading them, reloading them when they change, and issuing them. */

export {
  DAY_MS,
  type DailyCheckDeps,
  EXPIRES_SOON_MS,
  repeatDaily,
  warnAboutValidity,
} from './certificate-expiry.ts';
export { alternativeHostsOf, coversHost, hostNamesOf } from './certificate-names.ts';
export {
  bundleValidity,
  chainValidity,
  readCertificates,
  type Validity,
  validityWithIssuers,
} from './certificate-validity.ts';
export { nodeDns } from './dns.ts';
export { hostCaOption } from './host-cas.ts';
export { type ClientTlsOptions, HttpTimeoutError, HttpTransport, httpClient } from './http.ts';
export { importHttp, importReloadableTls } from './lazy.ts';
export { alternativeNames, certificateIn, certificateWithKey, type PemFile } from './pem.ts';
export { loadReloadableTls } from './reloadable-tls.ts';
export { type RevocationList, readRevocationList } from './revocation-list.ts';
export { serverName } from './server-name.ts';
export { type CertificateOptions, createCertificate, generatePrivateKey, privateKeyPem } from './x509.ts';
