import { type ByteString, ConfetdError } from '../../../lib/index.ts';
import type { Delay } from '../../../lib/io/index.ts';

/**
 * Tables of the state. `latest`: key → its newest version. `past`: (revision, key) → the version that this revision
 * replaced or deleted. `runs`: (key, revision) → when the key changed up to then. `events`: (revision, position) → a
 * change. `authors`: a number → the user and member that made revisions. `leaseKeys`: (lease, key) → no value. `meta`:
 * the store's own metadata, and what a member must know before it opens its log. The other tables belong to the modules
 * that they are named after.
 */
export const TABLES = [
  'latest',
  'past',
  'runs',
  'events',
  'authors',
  'leaseKeys',
  'leases',
  'members',
  'removedMembers',
  'alarms',
  'auth',
  'users',
  'roles',
  // The directories of the v2 API.
  'directories',
  'meta',
] as const;

export type TableName = (typeof TABLES)[number];

export interface Row {
  readonly key: ByteString;
  /** Empty if only keys were requested. Must not be modified. */
  readonly value: Buffer;
}

export interface RowRange {
  /** Inclusive. */
  readonly start: ByteString;
  /** Exclusive; undefined means up to the last key. */
  readonly end: ByteString | undefined;
  /** Maximum number of rows; the caller continues after the last key. */
  readonly limit: number;
  /** Reads from the end towards the start. */
  readonly reverse?: boolean;
  readonly keysOnly?: boolean;
  /** Allows a large value to be left empty, which bounds the size of the result. The caller gets it by its key. */
  readonly omitsLargeValues?: boolean;
  /** Reads the rows from the disk even if a cache has them, in order to notice damage there. */
  readonly bypassesCache?: boolean;
}

/** One change of a batch; without a value the row is removed. Keys are never empty. */
export interface Write {
  readonly table: TableName;
  readonly key: ByteString;
  readonly value: Buffer | undefined;
}

/** A copy of the whole state at one point in time, to be sent to another member. */
export interface BackendCopy {
  readonly bytes: number;
  /** The directory in which the copy can be opened as a backend until it is closed; undefined if it isn't on disk. */
  readonly directory?: string;
  /** Can be read only once. A chunk is overwritten when the next one is requested. */
  chunks(): AsyncIterable<Buffer>;
  /**
   * Frees the copy's resources; must be called however reading ended. Removing the copy delays other users of the disk,
   * so callers that can wait pass `pause`, which is called between steps.
   */
  close(pause?: Delay): Promise<void>;
}

/** Sizes of a state in bytes. */
export interface StateSize {
  /** Total size in storage. */
  readonly total: number;
  /** The part of the total that isn't free for reuse. */
  readonly inUse: number;
  /** The part in use that a full compaction would free. */
  readonly history: number;
}

/** Tables that contain history; compaction removes their rows. */
export const HISTORY_TABLES: readonly TableName[] = ['past', 'runs', 'events'];

/** There is no space for a batch in the storage. Nothing of the batch was written, and existing data is intact. */
export class BackendFullError extends Error {
  override readonly name = 'BackendFullError';
}

/** The storage has returned something other than what was written. The member must halt. */
export class DamagedStateError extends ConfetdError {
  constructor(message: string, cause?: unknown) {
    super('data_dir', message, { cause });
  }
}

/** The error for using a state that a snapshot has replaced, or whose member is stopping. */
export function stateClosedError(): ConfetdError {
  return new ConfetdError('unavailable', 'the state was closed or replaced; retry');
}

/**
 * Ordered tables of bytes that change in atomic, durable batches. Reads are synchronous, see at least the newest
 * resolved batch, and hold no resources after they return. After {@link close} they throw {@link stateClosedError}.
 * Instead of returning damaged data they throw {@link DamagedStateError}, and from then on writes and copies do too.
 */
export interface Backend {
  /** Keys and bounds of reads may have any length. */
  get(table: TableName, key: ByteString): Buffer | undefined;
  range(table: TableName, range: RowRange): Row[];
  /** Rows with the same number are stored near each other, so removing them together frees whole pages. Only a hint. */
  regionOf(table: TableName, key: ByteString): number;
  /**
   * Writes one batch atomically; resolves when it is durable and visible to reads. Only one write at a time. A long
   * batch is consumed over several event loop iterations, so its contents must not change until then. Reads see none
   * of it before all of it is consumed, so its values may be read from this backend on the way. After a rejection
   * with {@link BackendFullError} the write may be retried; after any other error the state is unknown and nothing more
   * may be written.
   */
  write(writes: Iterable<Write>): Promise<void>;
  size(): StateSize;
  /** A consistent copy of everything written so far. */
  copy(): Promise<BackendCopy>;
  /** No write may be in progress, except one that the caller no longer waits for. */
  close(): Promise<void>;
}
