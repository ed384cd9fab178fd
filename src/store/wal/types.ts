import type { Clock } from '../../lib/io/index.ts';
import type { Entry, HardState, SnapshotMetadata } from '../../proto/generated/raft.ts';
import type { Metadata } from '../../proto/generated/wal.ts';

/** Stored in every log's metadata (etcd stores none, which reads as 0); a log with a higher format is rejected. */
export const WAL_FORMAT = 1;

/** Disk space that is kept for a full disk. */
export interface WalReserve {
  /** Runs a write, and repeats it with that space if the disk is full. */
  useForBatch<Result>(write: () => Promise<Result>): Promise<Result>;
  /** Runs a write that must not get that space. */
  runWithout<Result>(write: () => Promise<Result>): Promise<Result>;
}

export interface WalOptions {
  readonly clock: Clock;
  /** Size of a segment in bytes; default {@link SEGMENT_BYTES}. A larger batch gets a larger segment. */
  readonly segmentBytes?: number;
  /** Called after each durable write of a batch, with its duration. */
  readonly onSync?: (durationMs: number) => void;
  /**
   * Called with true when the disk is too full for the next segment, and with false when there is space again. Until
   * then the log continues in the current segment, and a batch that doesn't fit waits. `directory` is the log's.
   */
  readonly onDiskFull?: (full: boolean, directory: string) => void;
  /** With a reserve, a batch for which the disk has no whole segment gets a small one instead of waiting. */
  readonly reserve?: WalReserve;
}

/** The contents of a log after an index, as found by {@link Wal.open}. */
export interface WalContents {
  readonly metadata: Metadata;
  /** From the last hard-state record; undefined in a log without one. */
  readonly hardState: HardState | undefined;
  /**
   * The entries after the requested index, in order and without gaps; replaced entries are left out. There is a gap
   * before the first one only if `snapshot` is ahead of the requested index: the log then continues from that installed
   * snapshot.
   */
  readonly entries: Entry[];
  /** The newest snapshot record in the retained segments. */
  readonly snapshot: SnapshotMetadata | undefined;
  /** Number of bytes removed from a torn tail of the last segment; 0 if it ended cleanly. */
  readonly tornBytes: number;
}
