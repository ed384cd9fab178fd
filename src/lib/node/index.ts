/** TODO: what it is, what it guarantees, where to start reading. */

export { withChildStartLock } from './child-start.js';
export { NodeClock } from './clock.js';
export { acquire } from './directory-lock.js';
export { NodeDisk } from './disk.js';
export { nodeDns } from './dns.js';
export { type ConnectingTls, exchange, httpClient } from './http.js';
export { createLog, logConsoleErrors } from './log.js';
export { logDestination } from './log-destination.js';
export { NodeMemory } from './memory.js';
export type { Account } from './name-service.js';
export { alternativeNames, certificateIn, certificateWithKey, type PemFile } from './pem.js';
export { NodeRandom } from './random.js';
export { readToEnd } from './read-to-end.js';
export { followTlsFiles } from './renewable-tls.js';
export { type Entry, type OpenFile, openFile, renameFile, withEntry, withSocket } from './safe-path.js';
export { SdNotify } from './sd-notify.js';
export { serverName } from './server-name.js';
export type { ConnectionOwner } from './socket-owner.js';
export { writeStderr, writeStdout } from './stdio.js';
export { type Directory, describeUser, describeWriter, isTrusted, writersOf } from './writers.js';
export { type CertificateTerms, createCertificate } from './x509.js';
export { ACL, attributeNames, getAttribute, setAttribute } from './xattr.js';
