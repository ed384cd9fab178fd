import {
  assert,
  type ByteString,
  ConfetdError,
  etcdError,
  messageOf,
  SliceBudget,
  type Sliced,
} from '../../lib/index.ts';
import { type Clock, sleep } from '../../lib/io/index.ts';
import { Authors } from './authors.ts';
import type { Backend, BackendCopy, StateSize } from './backend/backend.ts';
import { Compactor } from './compactor.ts';
import { HASH_STEP_MS, type StoreHash, VersionHash } from './hash.ts';
import { keyOfLeaseKey, leaseBounds, leaseKeyKey } from './keys.ts';
import { encodeCompacted, readCompacted } from './meta.ts';
import { KnownCounts } from './read/known-counts.ts';
import { LongReads } from './read/long-reads.ts';
import { RangeScan, SLICE_ROWS, singleKeyResult } from './read/range-scan.ts';
import { type ReadView, RevisionView } from './read/read-view.ts';
import { keyValueAt } from './read/single-key.ts';
import { ENTRY_SLICE_ROWS, type RowReads, scanChunks, tableRows } from './table-access.ts';
import { Tables, type TablesOptions } from './tables.ts';
import { TxnBuffer } from './txn-buffer.ts';
import type { KeyRange, Origin, RangeQuery, RangeResult, Watcher, WatchSink, WatchSpec } from './types.ts';
import { WatchHubs } from './watch/watch-hub.ts';
import { type AuxiliaryTable, type CommittedEntry, type TxnStore, WriteTxn } from './write-txn.ts';

const LEASE_KEY_ROWS = 1_000;

/** `onFailure` is called once if the state can no longer be read or written; the member must then halt. */
export type StoreOptions = TablesOptions;

/**
 * The keyspace with its history: every revision since the last compaction can be read and watched. It is changed by one
 * log entry at a time, through {@link begin}; reads see the newest entry, whether or not it is durable in the backend.
 */
export class Store implements TxnStore {
  readonly #clock: Clock;
  readonly #options: StoreOptions;
  readonly #hubs: WatchHubs;
  readonly #sliceRows: number;
  #backend: Backend;
  #tables: Tables;
  #compactor: Compactor;
  #authors = new Authors();
  #counts = new KnownCounts();
  #revision: number;
  #compacted: number;
  readonly #reads = new LongReads();
  #failed = false;

  private constructor(options: StoreOptions) {
    this.#clock = options.clock;
    this.#options = options;
    this.#sliceRows = options.sliceRows ?? ENTRY_SLICE_ROWS;
    this.#hubs = new WatchHubs({
      history: this,
      clock: options.clock,
      sliceRows: this.#sliceRows,
      onFailure: (error) => this.#fail(error),
    });
    this.#backend = options.backend;
    this.#tables = this.#openTables();
    this.#compactor = this.#openCompactor();
    this.#revision = this.#tables.applied.revision;
    this.#compacted = readCompacted(this.#tables);
    this.#resumeCompaction();
  }

  /**
   * Opens the state in a backend; the caller must apply the entries after `applied.index` again. Reads only a few rows,
   * whatever the size of the state.
   */
  static open(options: StoreOptions): Store {
    return new Store(options);
  }

  /** The newest revision. An empty store has revision 1. */
  get revision(): number {
    return this.#revision;
  }

  /** Reads before this revision are rejected; 0 if nothing was compacted. */
  get compactedRevision(): number {
    return this.#compacted;
  }

  /** Index and term of the last applied entry. */
  get applied(): { readonly index: number; readonly term: number } {
    return this.#tables.applied;
  }

  /** Entries up to this index survive a power loss without the log. */
  get flushedIndex(): number {
    return this.#tables.flushedIndex;
  }

  /** Approximate memory held for entries after {@link flushedIndex}. */
  get pendingBytes(): number {
    return this.#tables.pendingBytes;
  }

  /** Whether the backend is out of space; applied entries then wait in memory. */
  get isDiskFull(): boolean {
    return this.#tables.isDiskFull;
  }

  /** Whether compacted history is being deleted, which will free space soon. */
  get isCompacting(): boolean {
    return this.#compactor.isRunning;
  }

  get tables(): Tables {
    return this.#tables;
  }

  get counts(): KnownCounts {
    return this.#counts;
  }

  get authors(): Authors {
    return this.#authors;
  }

  /**
   * Undefined if more entries can be applied. If the backend is behind, returns a promise that the caller must wait
   * for.
   */
  backpressure(): Promise<void> | undefined {
    return this.#tables.backpressure();
  }

  /** Resolves when everything applied so far is durable in the backend; rejects with `disk` if the disk is full. */
  flush(): Promise<void> {
    return this.#tables.flush();
  }

  /** The size that the backend reports. Takes about 50 µs, too long for every request. */
  size(): StateSize {
    return this.#backend.size();
  }

  /**
   * Begins the transaction of a log entry; {@link WriteTxn.end} must follow synchronously.
   * @throws `disk` after a failed write.
   */
  begin(origin?: Origin): WriteTxn {
    this.#tables.beginEntry();
    const budget = new SliceBudget(this.#sliceRows);
    return new WriteTxn(this, { rows: this.#tables, buffer: undefined, budget, origin });
  }

  /**
   * Begins the transaction of a log entry that may yield to the event loop. Its effects are invisible until it ends,
   * and no other entry may begin meanwhile. If the state is closed or replaced first, {@link WriteTxn.isAbandoned}
   * becomes true.
   */
  beginSliced(origin?: Origin): WriteTxn {
    this.#tables.beginBufferedEntry();
    const buffer = new TxnBuffer(this.#tables);
    return new WriteTxn(this, { rows: buffer, buffer, budget: new SliceBudget(this.#sliceRows), origin });
  }

  /** Marks an entry without effects on any table as applied. */
  skip(index: number, term: number): void {
    this.begin().end(index, term);
  }

  /**
   * Reads a range at one revision: synchronously if the read is short, otherwise in time slices, with the same result.
   * @throws (or rejects with) `out_of_range` for a compacted or future revision.
   */
  range(query: RangeQuery): RangeResult | Promise<RangeResult> {
    this.checkRevision(query.revision);
    const revision = query.revision > 0 ? query.revision : this.#revision;
    if (query.end === '')
      return singleKeyResult(
        query,
        keyValueAt(this.#tables, query.key, revision, this.#revision),
        this.#revision,
      );
    const scan = new RangeScan(this.#tables, query, revision, this.#revision, this.#counts);
    scan.slice(SLICE_ROWS, this.#revision);
    return scan.done ? scan.result() : this.#finishScan(scan, revision);
  }

  /**
   * Runs several reads at the revision that is newest now, in as many time slices as necessary. Rejects with any error
   * that `work` throws, and with `unavailable` if the state is closed or replaced meanwhile.
   */
  async withReadView<T>(work: (view: ReadView) => Sliced<T>): Promise<T> {
    const slices = work(new RevisionView(this, new SliceBudget(this.#sliceRows)));
    let step = slices.next();
    if (step.done !== true) {
      await this.#reads.run(this.#compacted, () => this.#clock.yield(), {
        done: () => step.done === true,
        slice: () => {
          step = slices.next();
        },
      });
    }
    return step.value as T;
  }

  /** Throws `out_of_range` for a compacted or future revision. 0 means the newest. */
  checkRevision(revision: number): void {
    if (revision <= 0) return;
    if (revision < this.#compacted) throw etcdError('compacted');
    if (revision > this.#revision) throw etcdError('futureRevision');
  }

  watch(spec: WatchSpec, sink: WatchSink): Watcher {
    return this.#hubs.keys.watch(spec, sink);
  }

  /**
   * Watches paths as the v2 API does: a revision that was created through it is one event, {@link StoreEvent.v2}. A
   * path is given with a trailing '/', so that a prefix selects its subtree. When a directory is deleted, the watchers
   * of everything below it are notified.
   */
  watchPaths(spec: KeyRange & Pick<WatchSpec, 'startRevision'>, sink: WatchSink): Watcher {
    return this.#hubs.paths.watch({ ...spec, noPut: false, noDelete: false }, sink);
  }

  /** Keys attached to a lease, sorted. */
  leaseKeys(lease: bigint): ByteString[] {
    const range = { ...leaseBounds(lease), limit: LEASE_KEY_ROWS, keysOnly: true };
    const chunks = [...scanChunks(tableRows(this.#tables, 'leaseKeys'), range)];
    return chunks.flatMap(({ rows }) => rows.map(({ key }) => keyOfLeaseKey(key)));
  }

  /** The first key at or after `from` that is attached to a lease. */
  nextLeaseKey(lease: bigint, from: ByteString): ByteString | undefined {
    const { end } = leaseBounds(lease);
    // The first row is almost always the result. Only tombstones that are still in the memtable can come before it.
    for (let start = leaseKeyKey(lease, from), limit = 1; ; limit = LEASE_KEY_ROWS) {
      const { rows, resumeAfter } = this.#tables.chunk('leaseKeys', { start, end, limit, keysOnly: true });
      const [row] = rows;
      if (row !== undefined) return keyOfLeaseKey(row.key);
      if (resumeAfter === undefined) return undefined;
      start = `${resumeAfter}\0`;
    }
  }

  /** A table without history, such as leases or members, for reading outside a transaction. */
  table(name: AuxiliaryTable): RowReads {
    return {
      get: (key) => this.#tables.get(name, key),
      range: (range) => this.#tables.range(name, range),
      chunk: (range) => this.#tables.chunk(name, range),
    };
  }

  /**
   * Checksum of everything readable up to a revision (0 for the newest). Members with the same revision and compacted
   * revision have the same hash. Rejects with `out_of_range` like {@link range}, also if the revision is compacted
   * meanwhile, and with `unavailable` if the state is closed or replaced.
   */
  async hash(revision: number): Promise<StoreHash> {
    this.checkRevision(revision);
    const at = revision > 0 ? revision : this.#revision;
    const compacted = this.#compacted;
    const hash = new VersionHash(this.#tables, compacted, at);
    await this.#reads.run(compacted, () => sleep(this.#clock, HASH_STEP_MS), {
      done: () => hash.done,
      slice: () => {
        this.checkRevision(at);
        hash.step(this.#clock);
      },
    });
    return { hash: hash.value, revision: at, compactedRevision: compacted };
  }

  /** A copy of the state for another member; it contains its own applied index. */
  async copy(): Promise<BackendCopy> {
    await this.flush();
    return this.#tables.copy();
  }

  /**
   * Replaces the state with a newer one (a snapshot). Active reads fail with `unavailable`; watchers receive the events
   * that they missed from its history, each exactly once. The previous backend is closed when this resolves.
   */
  async restore(backend: Backend): Promise<void> {
    const previous = { backend: this.#backend, tables: this.#tables, revision: this.#revision };
    this.#compactor.stop();
    this.#reads.abortAll();
    this.#backend = backend;
    this.#tables = this.#openTables();
    this.#compactor = this.#openCompactor();
    this.#authors = new Authors();
    this.#counts = new KnownCounts();
    this.#revision = this.#tables.applied.revision;
    this.#compacted = readCompacted(this.#tables);
    this.#resumeCompaction();
    this.#hubs.restored(previous.revision);
    // The previous state's pending batch is discarded.
    if (previous.tables.isDiskFull) this.#options.onDiskFull?.(false, '');
    await previous.tables.stopWithoutFlush();
    await previous.backend.close();
  }

  /**
   * Deletes compacted history, then switches to another backend with the same content, which `create` returns. Reads,
   * watches and entries continue meanwhile. The previous backend is closed when this resolves.
   */
  async replaceBackend(create: () => Promise<Backend>): Promise<void> {
    await this.#compactor.compact(this.#compacted);
    const previous = this.#backend;
    await this.#tables.replaceBackend(async () => {
      this.#backend = await create();
      return this.#backend;
    });
    await previous.close();
  }

  /** Writes pending changes if it can, then closes the backend. Later reads and entries fail. */
  async close(): Promise<void> {
    try {
      if (!this.#failed) await this.flush();
    } catch (error) {
      // The log keeps what couldn't be written, and `onFailure` has been told of a failure.
      if (!this.isDiskFull && !this.#failed) throw error;
    }
    await this.stopWithoutFlush();
    await this.#backend.close();
  }

  /** Stops immediately, as in a crash: the log keeps what isn't flushed. The backend stays open. */
  async stopWithoutFlush(): Promise<void> {
    this.#reads.abortAll();
    this.#compactor.stop();
    this.#hubs.stop();
    await this.#tables.stopWithoutFlush();
  }

  // Methods used by an open transaction.

  compact(revision: number): Promise<void> {
    if (revision <= this.#compacted) throw etcdError('compacted');
    if (revision > this.#revision) throw etcdError('futureRevision');
    this.#compacted = revision;
    this.#tables.put('meta', 'compacted', encodeCompacted(revision));
    return this.#compactor.compact(revision);
  }

  commit({ index, term, revision, events, v2Event, buffer }: CommittedEntry): void {
    const hasNewRevision = revision > this.#revision;
    this.#revision = revision;
    if (buffer === undefined) this.#tables.endEntry({ index, term, revision });
    else this.#tables.endBufferedEntry(buffer.memtable, { index, term, revision });
    if (hasNewRevision) this.#hubs.commit(revision, events, v2Event);
  }

  async #finishScan(scan: RangeScan, revision: number): Promise<RangeResult> {
    await this.#reads.run(revision, () => this.#clock.yield(), {
      done: () => scan.done,
      slice: () => scan.slice(SLICE_ROWS, this.#revision),
    });
    return scan.result();
  }

  #openTables(): Tables {
    return new Tables({
      ...this.#options,
      backend: this.#backend,
      onFailure: (error) => this.#fail(error),
    });
  }

  #openCompactor(): Compactor {
    return new Compactor({
      tables: this.#tables,
      clock: this.#clock,
      oldestRead: () => this.#reads.oldest(this.#hubs.oldestNeeded),
      onFailure: (error) => this.#fail(error),
    });
  }

  /** Resumes a compaction that a crash interrupted. */
  #resumeCompaction(): void {
    assert(this.#compacted <= this.#revision, 'the compacted revision is ahead of the store');
    if (this.#compacted > 0) void this.#compactor.compact(this.#compacted);
  }

  #fail(error: unknown): void {
    if (this.#failed) return;
    this.#failed = true;
    void this.stopWithoutFlush();
    this.#options.onFailure(
      error instanceof ConfetdError
        ? error
        : new ConfetdError('disk', `the state can't be read: ${messageOf(error)}`, { cause: error }),
    );
  }
}
