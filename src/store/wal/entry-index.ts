import { assert } from '../../lib/index.ts';
import type { SnapshotMetadata } from '../../proto/generated/raft.ts';
import { TermRuns } from './term-runs.ts';

/** Frames start at multiples of 8 bytes, so 32-bit offsets in this unit can address 32 GiB of a segment. */
const UNIT_BYTES = 8;
const INITIAL_CAPACITY = 64;

/** The location of a record: bytes [offset, end) of the segment with this sequence number. */
export interface RecordLocation {
  readonly sequence: number;
  readonly offset: number;
  readonly end: number;
}

/** Consecutive retained entries in one segment, and the byte range to read for them. */
export interface Extent {
  readonly sequence: number;
  /** Index of the first entry. */
  readonly first: number;
  /** Offset of each entry's frame, in units of 8 bytes. */
  readonly offsets: Uint32Array;
  /** The byte after the last entry's frame and any records between it and the next entry. */
  readonly end: number;
  /** Offset of the frame before the first entry: the CRC chain is checked from the CRC stored there. */
  readonly seed: number;
}

/** The retained entries of one segment, that is, those that no later entry has replaced. */
class SegmentEntries {
  readonly sequence: number;
  readonly first: number;
  seed: number;
  end = 0;
  count = 0;
  #offsets = new Uint32Array(INITIAL_CAPACITY);

  constructor(sequence: number, first: number, seed: number) {
    this.sequence = sequence;
    this.first = first;
    this.seed = seed;
  }

  /** Index after the last entry. */
  get next(): number {
    return this.first + this.count;
  }

  push({ offset, end }: RecordLocation): void {
    if (this.count === this.#offsets.length) {
      const grown = new Uint32Array(this.count * 2);
      grown.set(this.#offsets);
      this.#offsets = grown;
    }
    this.#offsets[this.count++] = offset / UNIT_BYTES;
    this.end = end;
  }

  truncate(index: number): void {
    if (index >= this.next) return;
    this.end = this.offsetOf(index);
    this.count = index - this.first;
  }

  /** Byte offset of the entry's frame. */
  offsetOf(index: number): number {
    return (this.#offsets[index - this.first] as number) * UNIT_BYTES;
  }

  /** The byte after the entry's frame and any records between it and the next entry. */
  endOf(index: number): number {
    return index + 1 < this.next ? this.offsetOf(index + 1) : this.end;
  }

  extent(low: number, high: number): Extent {
    return {
      sequence: this.sequence,
      first: low,
      offsets: this.#offsets.slice(low - this.first, high - this.first),
      end: this.endOf(high - 1),
      seed: low > this.first ? this.offsetOf(low - 1) : this.seed,
    };
  }
}

/**
 * The locations and terms of a log's retained entries, in four bytes per entry. It must be updated in the order in
 * which records are written: an entry replaces all from its index on, a snapshot that isn't an entry of the log
 * restarts the log after its index, and deleting a segment removes its entries.
 */
export class EntryIndex {
  #base: number;
  #last: number;
  readonly #terms = new TermRuns();
  #segments: SegmentEntries[] = [];
  /** The frame after which the log restarted, in the segment that is being written. */
  #restart: { readonly sequence: number; readonly offset: number } | undefined;

  /** `firstIndex` is the lowest index that the log can contain. */
  constructor(firstIndex: number) {
    this.#base = firstIndex - 1;
    this.#last = this.#base;
    if (firstIndex === 1) this.#terms.push(0, 0);
  }

  /** Index of the first entry; one after the last if there are no entries. */
  get firstIndex(): number {
    return this.#base + 1;
  }

  /** Index of the newest entry, or of the snapshot from which the log continues. */
  get lastIndex(): number {
    return this.#last;
  }

  /** The term of a retained entry, or of the one before the first if it is known. */
  term(index: number): number | undefined {
    return index >= this.#base && index <= this.#last ? this.#terms.at(index) : undefined;
  }

  /** An entry was written at `location`; its index is at most `lastIndex` + 1. */
  add(index: number, term: number, location: RecordLocation): void {
    assert(index <= this.#last + 1, `entry ${index} follows entry ${this.#last}`);
    if (index <= this.#last) this.#truncate(index);
    this.#last = index;
    this.#terms.push(index, term);
    this.#tail(index, location.sequence).push(location);
  }

  #truncate(index: number): void {
    this.#terms.truncate(index);
    while ((this.#segments.at(-1)?.first ?? 0) >= index) this.#segments.pop();
    this.#segments.at(-1)?.truncate(index);
    // After a restart, the name of the oldest segment may give a higher first index than the segment contains.
    if (index <= this.#base) this.#base = index - 1;
  }

  #tail(index: number, sequence: number): SegmentEntries {
    const last = this.#segments.at(-1);
    if (last?.sequence === sequence) return last;
    const seed = this.#restart?.sequence === sequence ? this.#restart.offset : 0;
    const added = new SegmentEntries(sequence, index, seed);
    this.#segments.push(added);
    return added;
  }

  /** A snapshot was recorded at this place. Returns true if the log restarts after it. */
  addSnapshot({ index, term }: SnapshotMetadata, { sequence, offset }: RecordLocation): boolean {
    // Every log begins with an empty snapshot.
    if (index === 0) return false;
    const known = this.term(index);
    // The snapshot is an entry that this log has or had, so the log continues unchanged.
    if (index <= this.#last && (known === undefined || known === term)) return false;
    this.#segments = [];
    this.#terms.clear();
    this.#terms.push(index, term);
    this.#base = index;
    this.#last = index;
    this.#restart = { sequence, offset };
    return true;
  }

  /** The oldest segment is about to be deleted. */
  drop(sequence: number): void {
    const [oldest] = this.#segments;
    if (oldest?.sequence !== sequence) return;
    this.#segments.shift();
    this.#base = oldest.next - 1;
    this.#terms.release(this.#base);
  }

  /**
   * The locations of entries [low, high), which must all be retained: at least the first one, then as many as fit into
   * `maxBytes` of the log. The result stays valid while entries are added.
   */
  locate(
    low: number,
    high: number,
    maxBytes: number,
  ): { readonly extents: Extent[]; readonly terms: TermRuns } {
    assert(
      low >= this.firstIndex && low < high && high <= this.#last + 1,
      `entries ${low} to ${high - 1} of a log of ${this.firstIndex} to ${this.#last}`,
    );
    const extents: Extent[] = [];
    let remainingBytes = maxBytes;
    let next = low;
    for (const segment of this.#segments) {
      if (segment.next <= next) continue;
      const until = Math.min(high, segment.next);
      const from = segment.offsetOf(next);
      let to = extents.length === 0 ? next + 1 : next;
      while (to < until && segment.endOf(to) - from <= remainingBytes) to++;
      if (to === next) break;
      extents.push(segment.extent(next, to));
      remainingBytes -= segment.endOf(to - 1) - from;
      next = to;
      if (to < segment.next || to === high) break;
    }
    return { extents, terms: this.#terms.clone() };
  }
}
