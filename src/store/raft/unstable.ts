import { assert } from '../../lib/index.ts';
import type { Entry, Snapshot } from './types.ts';

const NO_ENTRIES: readonly Entry[] = [];

/**
 * The end of the log that isn't durable yet: the batch being written, followed by entries waiting for the next write.
 * Entries that a new leader replaces while they are being written are removed from `writing`, so when the write ends,
 * exactly the entries that are still in the log count as durable, whatever else reached the disk.
 */
export class Unstable {
  /** Index of the first entry of `writing`, or of `waiting` if `writing` is empty. */
  #offset: number;
  #writing: readonly Entry[] = NO_ENTRIES;
  #waiting: Entry[] = [];
  #snapshot: Snapshot | undefined;
  #snapshotWriting = false;

  constructor(offset: number) {
    this.#offset = offset;
  }

  get offset(): number {
    return this.#offset;
  }

  /** Index of the last entry, or `offset - 1` without entries. */
  get lastIndex(): number {
    return this.#offset + this.#writing.length + this.#waiting.length - 1;
  }

  /** A snapshot that has replaced the log and isn't durable yet. */
  get snapshot(): Snapshot | undefined {
    return this.#snapshot;
  }

  /** Whether there is anything for the next write. */
  get hasWaiting(): boolean {
    return this.#waiting.length > 0 || (this.#snapshot !== undefined && !this.#snapshotWriting);
  }

  at(index: number): Entry | undefined {
    const position = index - this.#offset;
    if (position < this.#writing.length) return this.#writing[position];
    return this.#waiting[position - this.#writing.length];
  }

  push(entry: Entry): void {
    this.#waiting.push(entry);
  }

  /** Removes `index` and everything after it, including durable entries. */
  truncate(index: number): void {
    if (index <= this.#offset) {
      this.#offset = index;
      this.#writing = NO_ENTRIES;
      this.#waiting = [];
    } else {
      const kept = index - this.#offset;
      if (kept < this.#writing.length) {
        this.#writing = this.#writing.slice(0, kept);
        this.#waiting = [];
      } else {
        this.#waiting.length = kept - this.#writing.length;
      }
    }
  }

  /** Replaces the log with a snapshot; later entries follow it. */
  restore(snapshot: Snapshot, index: number): void {
    this.#offset = index + 1;
    this.#writing = NO_ENTRIES;
    this.#waiting = [];
    this.#snapshot = snapshot;
    this.#snapshotWriting = false;
  }

  /** Returns everything that waits as one write. The returned arrays are never modified afterwards. */
  take(): { snapshot: Snapshot | undefined; entries: readonly Entry[] } {
    assert(this.#writing.length === 0 && !this.#snapshotWriting, 'two writes to the log at a time');
    if (this.#waiting.length > 0) {
      this.#writing = this.#waiting;
      this.#waiting = [];
    }
    this.#snapshotWriting = this.#snapshot !== undefined;
    return { snapshot: this.#snapshot, entries: this.#writing };
  }

  /** The write that was handed out is durable. */
  written(): void {
    if (this.#snapshotWriting) {
      this.#snapshot = undefined;
      this.#snapshotWriting = false;
    }
    this.#offset += this.#writing.length;
    this.#writing = NO_ENTRIES;
  }
}
