import type { Store } from '../../mvcc/index.ts';
import type { RawNode } from '../../raft/index.ts';
import { SEGMENT_BYTES, type Wal } from '../../wal/index.ts';
import type { RaftLogStorage } from './log-storage.ts';

/** Beyond this size of the log, in bytes, entries are no longer kept for snapshot transfers in progress. */
const MAX_RETAINED_BYTES = 4 * 1024 * 1024 * 1024;

export interface LogRetentionDeps {
  readonly options: { readonly catchUpEntries: number; readonly walSegmentBytes?: number };
  readonly raft: Pick<RawNode, 'status'>;
  readonly wal: Pick<Wal, 'release' | 'segments'>;
  readonly diskMonitor: { readonly isFull: boolean };
  readonly logStorage: Pick<RaftLogStorage, 'trim'>;
  readonly store: Pick<Store, 'applied' | 'flushedIndex'>;
}

/**
 * Truncates the log up to what the state on disk includes. Entries after a snapshot that is being sent to a follower
 * are retained until that follower replicates again: without them it would immediately need another snapshot, and under
 * load it would never catch up.
 */
export class LogRetention {
  readonly #deps: LogRetentionDeps;
  /** Follower ID → a lower bound of the index of the snapshot that is being sent to it. */
  readonly #transfers = new Map<bigint, number>();

  constructor(deps: LogRetentionDeps) {
    this.#deps = deps;
  }

  /** Called when a transfer begins, before the state is copied. */
  snapshotStarted(to: bigint): void {
    this.#transfers.set(to, this.#deps.store.flushedIndex);
  }

  /**
   * Called when a transfer has ended. After a success the entries stay until the receiver has reported its position.
   */
  snapshotFinished(to: bigint, succeeded: boolean): void {
    if (!succeeded) this.#transfers.delete(to);
  }

  release(): void {
    const { wal, logStorage, store, options, diskMonitor } = this.#deps;
    const applied = store.applied.index;
    this.#pruneTransfers();
    // On a full disk, the next segment needs the space more than a follower that lags needs old entries.
    let index = Math.min(store.flushedIndex, applied) - (diskMonitor.isFull ? 0 : options.catchUpEntries);
    for (const snapshotIndex of this.#transfers.values()) index = Math.min(index, snapshotIndex);
    // If the log has failed, its next write fails too and halts the member.
    void wal.release(index).catch(() => undefined);
    // Followers may read whatever the WAL still holds, including the rest of its oldest segment.
    logStorage.trim(applied);
  }

  #pruneTransfers(): void {
    if (this.#transfers.size === 0) return;
    const { raft, wal, options } = this.#deps;
    const { progress } = raft.status;
    const isLogTooLarge =
      wal.segments.length * (options.walSegmentBytes ?? SEGMENT_BYTES) > MAX_RETAINED_BYTES;
    for (const [to] of this.#transfers) {
      const state = progress.find(({ id }) => id === to)?.state;
      // The receiver was removed, or this member no longer leads.
      if (state === undefined || state === 'replicate' || isLogTooLarge) this.#transfers.delete(to);
    }
  }
}
