/** TODO: what it is, what it guarantees, where to start reading. */

export { AssertionError, assert, unreachable } from './assert.js';
export { type Backoff, backoffMs } from './backoff.js';
export {
  ALL_KEYS,
  type ByteString,
  byteStringToUtf8,
  FROM_KEY_END,
  INFINITY,
  type Interval,
  intervalOf,
  type KeyRange,
  prefixEnd,
  toByteString,
  toBytes,
  utf8ToByteString,
  writeByteString,
} from './bytes.js';
export { mapConcurrently } from './concurrency.js';
export { crc32c } from './crc32c.js';
export { formatDuration, parseDuration } from './duration.js';
export {
  ConfetdError,
  codeOf,
  codeOfStatus,
  type ErrorCode,
  GRPC_STATUS,
  isErrorCode,
  messageOf,
  systemCode,
  systemError,
} from './errors.js';
export { etcdError, etcdMessage } from './etcd-errors.js';
export type { Eventual } from './eventual.js';
export {
  framed,
  MESSAGE_HEAD_BYTES,
  MessageReader,
  percentEncoded,
  tooLarge,
  writeMessageHead,
} from './grpc-framing.js';
export { Histogram } from './histogram.js';
export { isWithin } from './is-within.js';
export { PACKAGE_ROOT } from './package-root.js';
export { compileGlob, type Glob } from './path-match.js';
export { Prng } from './prng.js';
export { isInRange, RESERVED, RESERVED_DIRECTORY, withoutReserved } from './reserved-keys.js';
export { SHARED_KEYS_HEADER } from './shared-keys.js';
export { atOnce, inSlices, Pace, type Sliced } from './sliced.js';
export {
  clusterOf,
  firstTermAfter,
  isRestoredTerm,
  isSameHistory,
  type LastEntry,
  storeOrigin,
} from './store-history.js';
export { varintBytes, writeVarint, writeVarint64 } from './varint.js';
