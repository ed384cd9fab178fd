/**
 * The real implementations of the interfaces in ../io/, and the system calls that Node.js lacks (libc.ts).
 *
 * Two rules of the threat model are enforced here: safe-path.ts keeps other accounts from redirecting a path, and
 * child-start.ts keeps child processes from inheriting descriptors.
 */

export { blockingDisk } from './blocking-disk.js';
export { BurstCache } from './burst-cache.js';
export { lockByte, unlockByte } from './byte-lock.js';
export { withChildStartLock } from './child-start.js';
export { NodeClock } from './clock.js';
export { openCloseOnExec } from './close-on-exec.js';
export { lockDirectory } from './directory-lock.js';
export { NodeDisk } from './disk.js';
export { nodeDns } from './dns.js';
export { exec } from './exec.js';
export { readdir, realpath, stat } from './fs-promises.js';
export { type ClientTlsOptions, HttpTimeoutError, HttpTransport, httpClient } from './http.js';
export {
  importHttp,
  importInitProcess,
  importSocketOwner,
  importTcpSockets,
} from './lazy.js';
export { checked, libc, prctl } from './libc.js';
export { createLog, logConsoleErrors } from './log.js';
export { logDestination } from './log-destination.js';
export { NodeMemory } from './memory.js';
export { isOnRemoteMount, isolate } from './mounts/isolate.js';
export type { PathOperation } from './mounts/protocol.js';
export { serveOperations } from './mounts/serve.js';
export { type Account, findAccount, findGroup, findUser } from './name-service.js';
export { alternativeNames, certificateIn, certificateWithKey, type PemFile } from './pem.js';
export { raise, raiseUnlessHandled } from './raise.js';
export { NodeRandom } from './random.js';
export { readToEnd } from './read-to-end.js';
export { REAL_PATH, realPath, realPaths } from './real-path.js';
export { loadReloadableTls } from './reloadable-tls.js';
export { type Entry, type OpenFile, openFile, renameFile, withEntry, withSocket } from './safe-path.js';
export { SdNotify } from './sd-notify.js';
export { serverName } from './server-name.js';
export type { ConnectionOwner } from './socket-owner.js';
export { logToStderr, writeStderr, writeStdout } from './stdio.js';
export { switchAccount } from './switch-account.js';
export { makeTemporaryDirectory, openMemoryFile } from './temporary.js';
export { jsonLog, textLog } from './text-log.js';
export { sendDatagram } from './unix-datagram.js';
export { untrustedDirectoryWarning, untrustedFileWarning } from './untrusted-directory.js';
export {
  type Directory,
  describeUser,
  describeWriter,
  isTrusted,
  mayBePlanted,
  writersOf,
} from './writers.js';
export { type CertificateOptions, createCertificate, generatePrivateKey, privateKeyPem } from './x509.js';
export { ACL, attributeNames, getAttribute, setAttribute } from './xattr.js';
