/**
 * The write-ahead log of raft's entries, hard state and snapshot markers, in etcd's file format.
 *
 * When an append completes, it survives a power loss. On opening, a torn tail that an interrupted write can explain is
 * truncated; any other damage fails with `wal_corrupt`, because dropping it could lose acknowledged entries. After a
 * failed write or sync the log accepts nothing more. Segments are preallocated, so a full disk delays an append but
 * never tears one.
 *
 * Start with `wal.ts`, then `recovery.ts`. `frame.ts` and `record.ts` describe the format.
 */

export { LOST_LOG_ADVICE } from './errors.ts';
export { SEGMENT_BYTES } from './segment.ts';
export { fillZeros } from './segment-file.ts';
export type { WalContents, WalOptions } from './types.ts';
export { Wal } from './wal.ts';
