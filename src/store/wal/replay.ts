import type { Entry, HardState, SnapshotMetadata } from '../../proto/generated/raft.js';
import { EntryIndex, type RecordLocation } from './entry-index.js';

/**
 * Combines a log's records in the order in which they were written: an entry replaces all from its index on, and a
 * snapshot record that isn't an entry of the log restarts the log after its index, as an installed snapshot does.
 */
export class Replay {
  /** The locations of all retained entries. */
  readonly index: EntryIndex;
  readonly #afterIndex: number;
  /** The entries after `afterIndex`, without gaps. */
  entries: Entry[] = [];
  hardState: HardState | undefined;
  snapshot: SnapshotMetadata | undefined;

  /** `firstIndex` is the index of the first entry that the oldest segment can contain. */
  constructor(afterIndex: number, firstIndex: number) {
    this.#afterIndex = afterIndex;
    this.index = new EntryIndex(Math.max(firstIndex, 1));
  }

  /**
   * Adds the entry at `index`; `decode` is called only if the entry is kept. Returns an error description if the entry
   * is invalid.
   */
  addEntry(index: number, term: number, place: RecordLocation, decode: () => Entry): string | undefined {
    if (index === 0) return 'an entry without an index';
    const { lastIndex } = this.index;
    if (index > lastIndex + 1) return `entry ${index} follows entry ${lastIndex}`;
    if (index <= lastIndex) this.#truncate(index);
    this.index.add(index, term, place);
    if (index > this.#afterIndex) this.entries.push(decode());
    return undefined;
  }

  addSnapshot(snapshot: SnapshotMetadata, place: RecordLocation): void {
    this.snapshot = snapshot;
    if (this.index.addSnapshot(snapshot, place)) this.entries = [];
  }

  #truncate(from: number): void {
    const first = this.entries[0];
    if (first !== undefined)
      this.entries.length = Math.min(this.entries.length, Math.max(from - first.index, 0));
  }
}
