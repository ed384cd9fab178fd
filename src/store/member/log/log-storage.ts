import { ConfetdError, codeOf } from '../../../lib/index.ts';
import type { Entry, Snapshot, SnapshotMetadata } from '../../../proto/generated/raft.ts';
import {
  ENTRY_OVERHEAD_BYTES,
  type EntriesUnavailable,
  type LogStorage,
  limitSize,
  MemoryStorage,
} from '../../raft/index.ts';
import { LOST_LOG_ADVICE, type Wal } from '../../wal/index.ts';

const MiB = 1024 * 1024;
/** Maximum number of concurrent reads from the WAL. Raft requests the remaining entries again later. */
const MAX_FETCHES = 2;
/**
 * Pages (batches of entries read from the WAL) kept in memory: as many as can arrive before raft's next request, and as
 * many again for another slow follower.
 */
const MAX_PAGES = 4;

export interface RaftLogStorageOptions {
  readonly wal: Pick<Wal, 'firstIndex' | 'term' | 'read'>;
  /** The last entry that the state had applied at startup. */
  readonly base: { readonly index: number; readonly term: number };
  /** The entries in the WAL after `base`. */
  readonly entries: readonly Entry[];
  /** Limits the entries kept in memory. Entries that aren't applied yet may exceed it. */
  readonly maxBytes: number;
  /**
   * Bytes of the log that one read returns (a single larger entry may exceed it); default 1 MiB. Raft requests less at
   * a time.
   */
  readonly pageBytes?: number;
  /** Metadata of the state at the applied index; undefined if no snapshot can be sent now. */
  snapshot(): Snapshot | undefined;
  /**
   * Called when entries couldn't be read (`wal_corrupt` or `disk`). They are read again when raft requests them again.
   */
  onReadError(error: Error): void;
}

/** Consecutive entries read back from the disk. All of them are applied, so they never change. */
interface Page {
  readonly first: number;
  readonly entries: readonly Entry[];
}

/**
 * The durable log as raft reads it. The newest entries are in memory: all that aren't applied, and others up to a limit
 * in bytes. Older ones are read from the WAL in pages when a follower lags. The log reaches as far back as the WAL,
 * even after a restart.
 */
export class RaftLogStorage implements LogStorage {
  readonly #options: RaftLogStorageOptions;
  #onFetched: (() => void) | undefined;
  #memory: MemoryStorage;
  /** Ordered by last use; the most recent one is last. */
  #pages: Page[] = [];
  /** First indexes of the reads in progress. */
  readonly #fetching = new Set<number>();

  /** @throws `data_dir` if the log and the state can't belong together. */
  constructor(options: RaftLogStorageOptions) {
    const { wal, base, entries } = options;
    const loggedTerm = wal.term(base.index);
    if (loggedTerm !== undefined && loggedTerm !== base.term) {
      throw new ConfetdError(
        'data_dir',
        `the state has applied entry ${base.index} of term ${base.term}, and in the log that entry is of term ${loggedTerm}: log and state are not from the same data directory. ${LOST_LOG_ADVICE}`,
      );
    }
    this.#options = options;
    this.#memory = new MemoryStorage(base);
    this.#memory.append(entries);
  }

  /** `onFetched` is called whenever a read from the WAL has completed, so that raft can be notified. */
  start(onFetched: () => void): void {
    this.#onFetched = onFetched;
  }

  /** Memory used by entries, in bytes. */
  get bytes(): number {
    let bytes = this.#memory.bytes;
    for (const { entries } of this.#pages)
      for (const { data } of entries) bytes += data.length + ENTRY_OVERHEAD_BYTES;
    return bytes;
  }

  firstIndex(): number {
    const { wal } = this.#options;
    const { firstIndex } = wal;
    // Raft needs the term before the first entry. After a restart that term is unknown if its segment has been removed.
    const retained = wal.term(firstIndex - 1) === undefined ? firstIndex + 1 : firstIndex;
    return Math.min(retained, this.#memory.firstIndex());
  }

  lastIndex(): number {
    return this.#memory.lastIndex();
  }

  term(index: number): number | undefined {
    if (index >= this.#memory.firstIndex() - 1) return this.#memory.term(index);
    return index >= this.firstIndex() - 1 ? this.#options.wal.term(index) : undefined;
  }

  entries(low: number, high: number, maxBytes: number): readonly Entry[] | EntriesUnavailable {
    if (low >= this.#memory.firstIndex()) return this.#memory.entries(low, high, maxBytes);
    if (low < this.firstIndex()) return 'compacted';
    const position = this.#pages.findIndex(
      ({ first, entries }) => low >= first && low < first + entries.length,
    );
    if (position < 0) {
      this.#fetch(low);
      return 'on disk';
    }
    const [page] = this.#pages.splice(position, 1) as [Page];
    this.#pages.push(page);
    const { first, entries } = page;
    return limitSize(entries, low - first, Math.min(high - first, entries.length), maxBytes);
  }

  #fetch(low: number): void {
    if (this.#fetching.has(low) || this.#fetching.size >= MAX_FETCHES) return;
    const options = this.#options;
    const { wal, pageBytes = MiB } = options;
    this.#fetching.add(low);
    wal.read(low, this.#memory.firstIndex(), pageBytes).then(
      (entries) => {
        this.#fetching.delete(low);
        this.#pages.push({ first: low, entries });
        if (this.#pages.length > MAX_PAGES) this.#pages.shift();
        this.#onFetched?.();
      },
      (error: Error) => {
        this.#fetching.delete(low);
        const closed = codeOf(error) === 'cancelled';
        if (!closed) options.onReadError(error);
      },
    );
  }

  snapshot(): Snapshot | undefined {
    return this.#options.snapshot();
  }

  /** Adds entries that have become durable. They replace all entries from the first one's index on. */
  append(entries: readonly Entry[]): void {
    this.#memory.append(entries);
  }

  /** A received snapshot has become durable: the log restarts after it. */
  applySnapshot({ index, term }: SnapshotMetadata): void {
    this.#memory = new MemoryStorage({ index, term });
    this.#pages = [];
  }

  /** Removes entries beyond the memory limit, but never one after `appliedIndex`. */
  trim(appliedIndex: number): void {
    this.#memory.trim(appliedIndex, this.#options.maxBytes);
  }
}
