import { assert, ownedBytes } from '../../lib/index.ts';
import { type Entry, EntryType } from '../../proto/generated/raft.ts';
import type { EntriesUnavailable } from './types.ts';

/**
 * Removed slots stay in the array until there are this many and they are half of it, so that compaction costs O(1) per
 * entry.
 */
const MIN_SHRINK = 1024;
/** Placeholder for removed slots, so that they don't keep data in memory. */
const COMPACTED: Entry = { type: EntryType.NORMAL, term: 0, index: 0, data: Buffer.alloc(0) };

const SLAB_BYTES = 64 * 1024;
/** Larger entries get a buffer each, so that little of a slab stays unused. */
const MAX_SLAB_ENTRY_BYTES = SLAB_BYTES / 16;

/** Approximate memory per entry in addition to its data, in bytes. */
export const ENTRY_OVERHEAD_BYTES = 128;

function memoryBytes({ data }: Entry): number {
  return data.length + ENTRY_OVERHEAD_BYTES;
}

/** Entries [from, end) of a list: at most `maxBytes` of data in total, but at least one entry if there is any. */
export function limitSize(list: readonly Entry[], from: number, end: number, maxBytes: number): Entry[] {
  let to = from;
  for (let bytes = 0; to < end; to++) {
    bytes += (list[to] as Entry).data.length;
    if (bytes > maxBytes && to > from) break;
  }
  return list.slice(from, to);
}

/** The part of the durable log that is held in memory, after an entry of which only index and term are known. */
export class MemoryStorage {
  #baseIndex: number;
  #baseTerm: number;
  #entries: Entry[] = [];
  /** Entries before this position have been removed. */
  #start = 0;
  #bytes = 0;
  /** Holds the data of the newest small entries. */
  #slab = Buffer.alloc(0);
  #slabUsed = 0;

  /** Starts after a snapshot's index, or with an empty log. */
  constructor(base: { readonly index: number; readonly term: number } = { index: 0, term: 0 }) {
    this.#baseIndex = base.index;
    this.#baseTerm = base.term;
  }

  /** Approximate memory used by the entries in bytes; the application uses this to decide when to compact. */
  get bytes(): number {
    return this.#bytes;
  }

  firstIndex(): number {
    return this.#baseIndex + 1;
  }

  lastIndex(): number {
    return this.#baseIndex + this.#entries.length - this.#start;
  }

  term(index: number): number | undefined {
    if (index === this.#baseIndex) return this.#baseTerm;
    return this.#at(index)?.term;
  }

  /** `maxBytes` refers to the entries' data. The caller owns the returned array. */
  entries(low: number, high: number, maxBytes: number): Entry[] | EntriesUnavailable {
    if (low <= this.#baseIndex) return 'compacted';
    const end = Math.min(this.#position(high), this.#entries.length);
    return limitSize(this.#entries, this.#position(low), end, maxBytes);
  }

  /** Adds entries that have become durable; they replace everything from the first one's index on. */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    assert(
      first.index > this.#baseIndex && first.index <= this.lastIndex() + 1,
      `entries from ${first.index} don't follow a log of ${this.firstIndex()} to ${this.lastIndex()}`,
    );
    const keep = this.#position(first.index);
    for (let at = keep; at < this.#entries.length; at++)
      this.#bytes -= memoryBytes(this.#entries[at] as Entry);
    this.#entries.length = keep;
    for (const entry of entries) {
      this.#entries.push({ ...entry, data: this.#copy(entry.data) });
      this.#bytes += memoryBytes(entry);
    }
  }

  /** Removes the entries up to `index`; only the term of the last one is kept. */
  compact(index: number): void {
    if (index <= this.#baseIndex) return;
    const term = this.#at(index)?.term;
    assert(term !== undefined, `can't compact to ${index}: the log ends at ${this.lastIndex()}`);
    const to = this.#position(index) + 1;
    for (let at = this.#start; at < to; at++) {
      this.#bytes -= memoryBytes(this.#entries[at] as Entry);
      this.#entries[at] = COMPACTED;
    }
    this.#start = to;
    this.#baseIndex = index;
    this.#baseTerm = term;
    this.#shrink();
  }

  /** Removes the oldest entries, but none after `index`, until the rest takes no more than `maxBytes`. */
  trim(index: number, maxBytes: number): void {
    const last = Math.min(index, this.lastIndex());
    let to = this.#baseIndex;
    for (let bytes = this.#bytes; bytes > maxBytes && to < last;) {
      to++;
      bytes -= memoryBytes(this.#at(to) as Entry);
    }
    this.compact(to);
  }

  /**
   * An entry's data arrives as a part of a larger buffer, which the log must not keep in memory. Consecutive entries share
   * a slab: that is faster than an allocation for each, and wastes little, because they are removed in order.
   */
  #copy(data: Buffer): Buffer {
    if (data.length > MAX_SLAB_ENTRY_BYTES) return ownedBytes(data);
    if (this.#slabUsed + data.length > this.#slab.length) {
      this.#slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
      this.#slabUsed = 0;
    }
    const start = this.#slabUsed;
    this.#slab.set(data, start);
    this.#slabUsed += data.length;
    return this.#slab.subarray(start, this.#slabUsed);
  }

  /** Position in the array of an entry; the first one is `baseIndex + 1`. */
  #position(index: number): number {
    return this.#start + index - this.#baseIndex - 1;
  }

  #at(index: number): Entry | undefined {
    return index > this.#baseIndex ? this.#entries[this.#position(index)] : undefined;
  }

  #shrink(): void {
    if (this.#start < MIN_SHRINK || this.#start * 2 < this.#entries.length) return;
    this.#entries = this.#entries.slice(this.#start);
    this.#start = 0;
  }
}
