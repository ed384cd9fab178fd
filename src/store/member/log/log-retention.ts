import { SEGMENT_BYTES } from '../../wal/index.js';
import type { Core } from '../core.js';

/** Beyond this size of the log, in bytes, entries are no longer kept for transfers in progress. */
const MAX_HELD_BYTES = 4 * 1024 * 1024 * 1024;

/**
 * Releases log entries that the state on disk includes. Entries after a state that is being sent to another member stay
 * until that member replicates again: without them it would need another transfer at once, and under load that would
 * never end.
 */
export class LogRetention {
  readonly #parts: Core;
  /** Receiver → a lower bound of the index of the state being sent to it. */
  readonly #transfers = new Map<bigint, number>();

  constructor(parts: Core) {
    this.#parts = parts;
  }

  /** Called when a transfer begins, before its copy is made. */
  sending(to: bigint): void {
    this.#transfers.set(to, this.#parts.store.flushedIndex);
  }

  /**
   * Called when a transfer has ended. After a success the entries stay until the receiver has reported its position.
   */
  sent(to: bigint, succeeded: boolean): void {
    if (!succeeded) this.#transfers.delete(to);
  }

  release(): void {
    const { wal, storage, store, options } = this.#parts;
    const applied = store.applied.index;
    this.#forgetArrived();
    let index = Math.min(store.flushedIndex, applied) - options.catchUpEntries;
    for (const held of this.#transfers.values()) index = Math.min(index, held);
    // If the log has failed, its next write fails too and halts the member.
    void wal.release(index).catch(() => undefined);
    // Followers may read whatever the WAL still holds, including the rest of its oldest segment.
    storage.trim(applied);
  }

  #forgetArrived(): void {
    if (this.#transfers.size === 0) return;
    const { raft, wal, options } = this.#parts;
    const { progress } = raft.status;
    const tooMuch = wal.segments.length * (options.walSegmentBytes ?? SEGMENT_BYTES) > MAX_HELD_BYTES;
    for (const [to] of this.#transfers) {
      const state = progress.find(({ id }) => id === to)?.state;
      // The receiver was removed, or this member no longer leads.
      if (state === undefined || state === 'replicate' || tooMuch) this.#transfers.delete(to);
    }
  }
}
