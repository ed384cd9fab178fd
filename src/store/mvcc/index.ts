/** TODO: what it is, what it guarantees, where to start reading. */

export {
  type Backend,
  type BackendCopy,
  BackendFullError,
  type Row,
  type TableName,
  type Write,
} from './backend/backend.js';
export { LmdbBackend } from './backend/lmdb.js';
export { removeDatabase } from './backend/remove-database.js';
export { type Change, hasVersions, readChanges } from './changes.js';
export { decodeEvent, encodeEvent } from './events.js';
export {
  checkKey,
  eventKey,
  keyFits,
  keyOfPast,
  leaseBytes,
  leaseKeyKey,
  MAX_KEY_COST,
  pastKey,
  revisionAt,
  revisionBytes,
  revisionOfEvent,
  subOfEvent,
} from './keys.js';
export { CONF_STATE_ROW, encodeCompacted, readApplied, readCompacted } from './meta.js';
export { rangeQuery } from './read/range-query.js';
export type { ReadView } from './read/read-view.js';
export { recordAt } from './read/single-key.js';
export { decodeRecord, encodeRecord, endRecord, endRevisionOf, leaseOf, modRevisionOf } from './record.js';
export { Store } from './store.js';
export { type RowAccess, type RowReads, scanChunks, tableRows } from './table-access.js';
export { Tables } from './tables.js';
export { clientLease, isTtlLease, ttlLease } from './ttl-leases.js';
export { TxnBuffer } from './txn-buffer.js';
export type {
  KeyRange,
  KeyValue,
  Origin,
  RangeQuery,
  RangeResult,
  SortTarget,
  StoreEvent,
  WatchBatch,
  Watcher,
  WatchSink,
  WatchSpec,
} from './types.js';
export { LEASE_KEY_ROW, type ModuleTable, WriteTxn } from './write-txn.js';
