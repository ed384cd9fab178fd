import type { Entry } from '../../../../src/proto/generated/raft.ts';
import type { EntriesUnavailable } from '../../../../src/store/raft/types.ts';
import { TestStorage } from './storage.ts';

const PAGE_ENTRIES = 5;

/** A storage that reports old entries as `on disk` until they are fetched, one page at a time. */
export class PagedStorage extends TestStorage {
  /** Entries before this one are on disk. */
  #inMemoryFrom = 0;
  #page = { low: 0, high: 0 };
  #wanted: number | undefined;
  /** How often `on disk` was returned. */
  misses = 0;

  /** Entries up to `index`, all of them applied, leave the memory. */
  evict(index: number): void {
    this.#inMemoryFrom = Math.max(this.#inMemoryFrom, index + 1);
    this.#page = { low: 0, high: 0 };
  }

  override entries(low: number, high: number, maxBytes: number): Entry[] | EntriesUnavailable {
    if (low < this.firstIndex() || low >= this.#inMemoryFrom) return super.entries(low, high, maxBytes);
    if (low >= this.#page.low && low < this.#page.high) {
      return super.entries(low, Math.min(high, this.#page.high), maxBytes);
    }
    this.misses++;
    this.#wanted ??= low;
    return 'on disk';
  }

  get isFetching(): boolean {
    return this.#wanted !== undefined;
  }

  /** Completes the pending fetch; the caller must then notify raft. */
  fetched(): void {
    const low = this.#wanted;
    if (low === undefined) return;
    this.#wanted = undefined;
    this.#page = { low, high: low + PAGE_ENTRIES };
  }

  /** A restart has all entries after the applied one in memory, and no fetch in progress. */
  restarted(applied: number): void {
    this.#inMemoryFrom = Math.min(this.#inMemoryFrom, applied + 1);
    this.#wanted = undefined;
    this.#page = { low: 0, high: 0 };
  }
}
