import { assert } from '../../../../src/lib/assert.ts';
import type { Entry, Snapshot } from '../../../../src/proto/generated/raft.ts';
import { snapshotMetadata } from '../../../../src/store/raft/log.ts';
import { MemoryStorage } from '../../../../src/store/raft/memory-storage.ts';
import type { EntriesUnavailable, LogStorage } from '../../../../src/store/raft/types.ts';

/** A log that is all in memory, with the snapshot for followers that are too far behind. */
export class TestStorage implements LogStorage {
  #memory = new MemoryStorage();
  #snapshot: Snapshot | undefined;

  firstIndex(): number {
    return this.#memory.firstIndex();
  }

  lastIndex(): number {
    return this.#memory.lastIndex();
  }

  term(index: number): number | undefined {
    return this.#memory.term(index);
  }

  entries(low: number, high: number, maxBytes: number): Entry[] | EntriesUnavailable {
    return this.#memory.entries(low, high, maxBytes);
  }

  append(entries: readonly Entry[]): void {
    this.#memory.append(entries);
  }

  compact(index: number): void {
    this.#memory.compact(index);
  }

  snapshot(): Snapshot | undefined {
    return this.#snapshot;
  }

  offerSnapshot(snapshot: Snapshot | undefined): void {
    this.#snapshot = snapshot;
  }

  /** The log starts again after a received snapshot. */
  applySnapshot(snapshot: Snapshot): void {
    const base = snapshotMetadata(snapshot);
    assert(base.index >= this.firstIndex(), `a snapshot at ${base.index} is older than the log`);
    this.#memory = new MemoryStorage(base);
    this.#snapshot = snapshot;
  }
}
