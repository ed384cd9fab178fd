/**
 * Code that several directories share. It imports none of them, and every one may import it.
 *
 * - This level: errors and their codes (errors.ts), keys as byte strings (bytes.ts), backoff, the mutex, and work that
 *   yields to the event loop (sliced.ts). Also what both halves must agree on: etcd's errors, the reserved keys
 *   (keyspace.ts), how the history of a store is identified (store-history.ts), and how data of a newer release is
 *   refused (stored-formats.ts).
 * - package.ts finds confetd's own code and files, in the npm package or in the executable.
 * - io/: the interfaces for time, disk, network, randomness and logging. node/, fs/, net/ and log/ implement them.
 * - linux/: the system calls that Node.js lacks.
 * - subprocess/ runs commands, flags/ parses command lines, text/ formats and escapes text, and syntax/ has
 *   the lexers of nginx and HAProxy.
 */

export {
  canonicalHost,
  canonicalIpv6,
  formatServerAddress,
  isLoopback,
  parseServerAddress,
  type ServerAddress,
  withBrackets,
  withoutBrackets,
} from './address.js';
export { AssertionError, assert, unreachable } from './assert.js';
export { type Backoff, backoffMs } from './backoff.js';
export { isBackup, isBackupOfKeys, KEYS_EXTENSION, VOLUME_LINK } from './backup-files.js';
export {
  ALL_KEYS,
  asBuffer,
  type ByteString,
  byteStringToUtf8,
  FROM_KEY_END,
  INFINITY,
  type Interval,
  intervalOf,
  type KeyRange,
  ownedBytes,
  prefixEnd,
  toByteString,
  toBytes,
  utf8ToByteString,
  writeByteString,
} from './bytes.js';
export {
  changeMessageHeaders,
  changeMessageProblem,
  MAX_CHANGE_MESSAGE_BYTES,
  MESSAGE_HEADER,
  MESSAGE_NOT_KEPT,
  parseChangeMessage,
} from './change-message.js';
export { coalesced, collecting, Mutex, mapConcurrently } from './concurrency.js';
export { crc32c } from './crc32c.js';
export { formatDuration, formatSeconds, parseDuration } from './duration.js';
export {
  ConfetdError,
  codeOf,
  codeOfStatus,
  type ErrorCode,
  type ErrorPosition,
  GRPC_STATUS,
  isAddonError,
  isBug,
  isErrorCode,
  isOutOfSpace,
  messageOf,
  positionOf,
  systemCode,
  systemError,
} from './errors.js';
export {
  ETCD_V2_UNAUTHORIZED,
  etcdError,
  etcdErrorName,
  etcdMessage,
  isEtcdError,
  isRemoteEtcdError,
  lacksPermission,
  RemoteEtcdError,
} from './etcd-errors.js';
export { FailoverOrder } from './failover-order.js';
export { groupBy, groupsOf } from './group-by.js';
export { Histogram } from './histogram.js';
export { isWithin } from './is-within.js';
export {
  isInRange,
  MAX_NAME_LENGTH,
  REPORTS_PERMISSION,
  RESERVED,
  RESERVED_DIRECTORY,
  SHARED_KEYS_HEADER,
  USER_HEADER,
  withoutReserved,
} from './keyspace.js';
export {
  givenEnvironment,
  helperVariables,
  maskVariables,
  restoreVariables,
  snapshotEnvironment,
} from './masked-variables.js';
export {
  helperCommand,
  isExecutable,
  listPackageFiles,
  loadPackage,
  PACKAGE_ROOT,
  readPackageFile,
} from './package.js';
export { compileGlob, doubleStarMistake, type Glob } from './path-match.js';
export { runInSlices, runToCompletion, SliceBudget, type Sliced } from './sliced.js';
export {
  clusterOf,
  firstForcedTerm,
  firstTermAfter,
  firstTermOf,
  HOOKS_FILE,
  isRestoredTerm,
  isSameHistory,
  type LastEntry,
  predecessorKey,
  SOURCE_FILE,
  storeOrigin,
} from './store-history.js';
export {
  LAST_RUN_FILE,
  refuseNewerFormat,
  STATE_FILE_VERSIONS,
  type StateFileName,
  versionOf,
} from './stored-formats.js';
export type { Thenable } from './thenable.js';
export { startThreadPool, threadsForFiles } from './thread-pool.js';
export { isTlsUrl, parseUnixUrl } from './unix-url.js';
