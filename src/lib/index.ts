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
} from './address.ts';
export { AssertionError, assert, unreachable } from './assert.ts';
export { attempt } from './attempt.ts';
export { type Backoff, backoffMs } from './backoff.ts';
export { isBackup, isBackupOfKeys, KEYS_EXTENSION, VOLUME_LINK } from './backup-files.ts';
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
} from './bytes.ts';
export {
  APPLY_MARK,
  changeMessageHeaders,
  changeMessageProblem,
  MAX_CHANGE_MESSAGE_BYTES,
  MESSAGE_HEADER,
  MESSAGE_NOT_KEPT,
  parseChangeMessage,
  withoutApplyMark,
} from './change-message.ts';
export { commonPrefixes } from './common-prefixes.ts';
export { coalesced, collecting, Mutex, mapConcurrently } from './concurrency.ts';
export { addCount } from './counts.ts';
export { crc32c } from './crc32c.ts';
export { defer, deferAsync } from './defer.ts';
export { formatDuration, formatSeconds, parseDuration } from './duration.ts';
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
  originalError,
  positionOf,
  systemCode,
  systemError,
  undefinedFor,
} from './errors.ts';
export {
  ETCD_V2_UNAUTHORIZED,
  etcdError,
  etcdErrorName,
  etcdMessage,
  isEtcdError,
  isRemoteEtcdError,
  lacksPermission,
  RemoteEtcdError,
} from './etcd-errors.ts';
export { FailoverOrder } from './failover-order.ts';
export { firstIndex } from './first-index.ts';
export { groupBy, groupsOf } from './group-by.ts';
export { Histogram } from './histogram.ts';
export { isWithin } from './is-within.ts';
export {
  ALL_RESERVED,
  isInRange,
  isReservedKey,
  MAX_NAME_LENGTH,
  PRIVATE_DIRECTORY,
  REPORTS_PERMISSION,
  RESERVED,
  RESERVED_DIRECTORY,
  SHARED_KEYS_HEADER,
  TEMPLATES_DIRECTORY,
  USER_HEADER,
  withoutDirectory,
  withoutReserved,
} from './keyspace.ts';
export {
  givenEnvironment,
  helperVariables,
  maskVariables,
  restoreVariables,
  snapshotEnvironment,
} from './masked-variables.ts';
export {
  helperCommand,
  isExecutable,
  listPackageFiles,
  loadPackage,
  PACKAGE_ROOT,
  readPackageFile,
} from './package.ts';
export { compileGlob, doubleStarMistake, type Glob } from './path-match.ts';
export { runInSlices, runToCompletion, SliceBudget, type Sliced } from './sliced.ts';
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
} from './store-history.ts';
export {
  LAST_RUN_FILE,
  refuseNewerFormat,
  STATE_FILE_VERSIONS,
  type StateFileName,
  versionOf,
} from './stored-formats.ts';
export type { Thenable } from './thenable.ts';
export { startThreadPool, threadsForFiles } from './thread-pool.ts';
export { isTlsUrl, parseUnixUrl } from './unix-url.ts';
