import { assert, type ByteString, ConfetdError, defer } from '../../lib/index.ts';
import type { Clock, Timer } from '../../lib/io/index.ts';
import {
  type Backend,
  type BackendCopy,
  type Row,
  type RowRange,
  stateClosedError,
  type TableName,
  type Write,
} from './backend/backend.ts';
import { BatchWriter, type WriterOptions } from './batch-writer.ts';
import { deletionSteps } from './deletion-steps.ts';
import { type Chunk, Memtable, mergedChunk, mergedRange } from './memtable.ts';
import { type AppliedPosition, appliedRow, hasUnfinishedDeletion, readApplied } from './meta.ts';
import { ENTRY_SLICE_ROWS, type TableAccess } from './table-access.ts';

/** A memtable with this many rows or bytes is written immediately. */
const FLUSH_ROWS = 1_000;
const FLUSH_BYTES = 4 * 1024 * 1024;
/**
 * How long a smaller memtable waits for more rows. However small it is, a batch costs a millisecond of CPU time and a
 * sync that competes with those of the log.
 */
const FLUSH_DELAY_MS = 500;
/** Larger batches are passed to the backend row by row. */
const LARGE_BATCH_ROWS = 2_000;
/**
 * A transaction buffer with at most this many rows is merged into the active memtable; a larger one is frozen as it is.
 */
const SMALL_BUFFER_ROWS = 250;
/** Maximum number of frozen transaction buffers that may wait for the backend. */
const MAX_FROZEN_BUFFERS = 2;
/** When more rows than this are pending, the member stops applying until a batch has been written. */
const MAX_PENDING_ROWS = 8_000;
const MAX_PENDING_BYTES = 32 * 1024 * 1024;

export interface TablesOptions extends WriterOptions {
  /** After a crash, `undoUnfinishedDeletion` must have run on it. */
  readonly backend: Backend;
  /** Rows of a large entry that are handled per time slice. The result doesn't depend on it. */
  readonly sliceRows?: number;
}

/** A frozen memtable: complete entries that wait to be written to the backend. */
interface FrozenMemtable {
  readonly memtable: Memtable;
  /** The applied position after these entries. */
  readonly applied: AppliedPosition;
  /** Whether this is the buffer of one large entry. */
  readonly isTxnBuffer: boolean;
}

/**
 * A memtable over the backend. Writes go to the memtable, and reads merge it with the backend. Complete prefixes of
 * entries, with the index of their last entry, are written to the backend asynchronously, one batch at a time. The log
 * keeps what isn't there yet: after a crash the entries after {@link flushedIndex} are applied again.
 */
export class Tables implements TableAccess {
  readonly #options: Omit<TablesOptions, 'backend'>;
  readonly #clock: Clock;
  #backend: Backend;
  #writer: BatchWriter;
  /** Settles when no {@link replaceBackend} is in progress. */
  #replacing: Promise<unknown> = Promise.resolve();
  #active = new Memtable();
  /** Newest first; the last one is being written to the backend. */
  #frozen: readonly FrozenMemtable[] = [];
  /** {@link #active} followed by {@link #frozen}: the memtables that a read consults. */
  #memtables: readonly Memtable[] = [this.#active];
  #writing = false;
  /** Whether the backend has, or is about to get, only some steps of a deletion. */
  #isBetweenSteps = false;
  #copiesInProgress = 0;
  #applied: AppliedPosition;
  #flushed: AppliedPosition;
  /** How the open entry writes: `direct` to the active memtable, or `buffered` in a `TxnBuffer` of its own. */
  #entry: 'none' | 'direct' | 'buffered' = 'none';
  #timer: Timer | undefined;
  #isStopped = false;
  #waiters: (() => void)[] = [];
  /** Numbers of frozen memtables created and written, for {@link flush}. */
  #frozenCount = 0;
  #writtenCount = 0;

  constructor({ backend, ...options }: TablesOptions) {
    this.#backend = backend;
    this.#clock = options.clock;
    this.#options = {
      ...options,
      onFailure: (error) => {
        if (this.#isStopped) return;
        this.#stop();
        options.onFailure(error);
      },
      onDiskFull: (full, reason) => {
        // Release callers that wait for a flush.
        this.#wakeWaiters();
        options.onDiskFull?.(full, reason);
      },
    };
    this.#writer = new BatchWriter(backend, this.#options);
    assert(!hasUnfinishedDeletion(backend), 'an unfinished deletion was not undone');
    this.#applied = readApplied(backend);
    this.#flushed = this.#applied;
  }

  /** The last applied entry. */
  get applied(): AppliedPosition {
    return this.#applied;
  }

  /** Entries up to this index are durable in the backend, so the log may drop them. */
  get flushedIndex(): number {
    return this.#flushed.index;
  }

  /** Approximate memory held for changes that aren't in the backend yet. */
  get pendingBytes(): number {
    let bytes = 0;
    for (const memtable of this.#memtables) bytes += memtable.bytes;
    return bytes;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Whether the backend is out of space: the batch is retried, and memory fills up to its limit. */
  get isDiskFull(): boolean {
    return this.#writer.isDiskFull;
  }

  get(table: TableName, key: ByteString): Buffer | undefined {
    let value = this.#active.get(table, key);
    if (value === undefined && this.#frozen.length > 0) value = this.#getFrozen(table, key);
    if (value === undefined) return this.#backend.get(table, key);
    return value ?? undefined;
  }

  #getFrozen(table: TableName, key: ByteString): Buffer | null | undefined {
    for (const { memtable } of this.#frozen) {
      const value = memtable.get(table, key);
      if (value !== undefined) return value;
    }
    return undefined;
  }

  /** A row as it was before the buffer of an entry. Once the backend has committed that buffer, the row as it is there. */
  getBelow(buffer: Memtable, table: TableName, key: ByteString): Buffer | undefined {
    // The buffer of an open entry isn't in the list, and lies above all of it.
    for (let at = this.#memtables.indexOf(buffer) + 1; at < this.#memtables.length; at++) {
      const value = this.#memtables[at]?.get(table, key);
      if (value !== undefined) return value ?? undefined;
    }
    return this.#backend.get(table, key);
  }

  /** `top` is the buffer of an open entry. */
  range(table: TableName, range: RowRange, top?: Memtable): Row[] {
    if (range.end !== undefined && range.end <= range.start) return [];
    return mergedRange(this.#memtablesWith(top), this.#backend, table, range);
  }

  chunk(table: TableName, range: RowRange, top?: Memtable): Chunk {
    if (range.end !== undefined && range.end <= range.start) return { rows: [], resumeAfter: undefined };
    return mergedChunk(this.#memtablesWith(top), this.#backend, table, range);
  }

  #memtablesWith(top: Memtable | undefined): readonly Memtable[] {
    return top === undefined ? this.#memtables : [top, ...this.#memtables];
  }

  put(table: TableName, key: ByteString, value: Buffer): void {
    this.#active.set(table, key, value);
    if (this.#entry !== 'direct') this.#flushSoon();
  }

  remove(table: TableName, key: ByteString): void {
    this.#active.set(table, key, null);
    if (this.#entry !== 'direct') this.#flushSoon();
  }

  /** Nothing is passed to the backend until {@link endEntry}. */
  beginEntry(): void {
    this.#begin('direct');
  }

  endEntry(applied: AppliedPosition): void {
    this.#end(applied, 'direct');
    this.#flushSoon();
  }

  /** Begins an entry whose writes go to a `TxnBuffer`; the tables don't change until it ends. */
  beginBufferedEntry(): void {
    this.#begin('buffered');
  }

  /** Makes the entry's writes visible. A large buffer isn't copied. */
  endBufferedEntry(memtable: Memtable, applied: AppliedPosition): void {
    const before = this.#applied;
    this.#end(applied, 'buffered');
    if (memtable.rows <= SMALL_BUFFER_ROWS && !memtable.hasDerivedRows) {
      for (const { table, key, value } of memtable.iterateWrites())
        this.#active.set(table, key, value ?? null);
    } else {
      if (this.#isPending(before)) this.#freeze(before);
      this.#push({ memtable, applied, isTxnBuffer: true });
    }
    this.#flushSoon();
  }

  #begin(kind: 'direct' | 'buffered'): void {
    assert(this.#entry === 'none', 'the previous entry has not ended');
    if (this.#isStopped) {
      throw new ConfetdError('disk', 'the state can no longer be written; see the error logged before this');
    }
    this.#entry = kind;
  }

  #end(applied: AppliedPosition, kind: 'direct' | 'buffered'): void {
    assert(this.#entry === kind, 'no entry has begun');
    assert(applied.index > this.#applied.index, `entry ${applied.index} after ${this.#applied.index}`);
    this.#entry = 'none';
    this.#applied = applied;
  }

  /**
   * Undefined if more can be written now. Otherwise it resolves once a batch has been written, or never will be.
   * `share` is the fraction of the total capacity that the caller may use: background work leaves the rest for entries.
   */
  backpressure(share = 1): Promise<void> | undefined {
    if (this.#isStopped || !this.#writing) return undefined;
    let { rows, bytes } = this.#active;
    // The buffers of large entries have their own limit, so that they don't delay small entries.
    let buffers = 0;
    for (const { memtable, isTxnBuffer } of this.#frozen) {
      if (isTxnBuffer) buffers++;
      rows += isTxnBuffer ? 0 : memtable.rows;
      bytes += isTxnBuffer ? 0 : memtable.bytes;
    }
    if (
      rows < share * MAX_PENDING_ROWS &&
      bytes < share * MAX_PENDING_BYTES &&
      buffers < MAX_FROZEN_BUFFERS
    ) {
      return undefined;
    }
    return this.#progress();
  }

  /**
   * Resolves when everything applied so far is in the backend; later entries aren't waited for. Rejects with `disk` if
   * the backend has failed or is full.
   */
  async flush(): Promise<void> {
    assert(this.#entry !== 'direct', 'flush inside an entry');
    const last = this.#frozenCount + (this.#isPending(this.#applied) ? 1 : 0);
    for (;;) {
      this.#assertWritable();
      if (this.#writtenCount >= last) return;
      if (!this.#writing) this.#startFlush();
      await this.#progress();
    }
  }

  /**
   * A copy of the backend, with whole entries. It never overlaps with the steps of a deletion, also because SQLite can't
   * reuse any space while it copies. Rejects like {@link flush}.
   */
  async copy(): Promise<BackendCopy> {
    while (this.#isBetweenSteps) {
      this.#assertWritable();
      await this.#progress();
    }
    this.#copiesInProgress++;
    using _ = defer(() => {
      this.#copiesInProgress--;
      this.#wakeWaiters();
    });
    return await this.#backend.copy();
  }

  #assertWritable(): void {
    if (this.#isStopped) throw new ConfetdError('disk', 'the state could not be written');
    if (this.isDiskFull) throw new ConfetdError('disk', "the state can't be written: its disk is full");
  }

  /** Resolves when a batch or a copy has ended, or when no batch can be written. */
  #progress(): Promise<void> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  /**
   * Switches to the backend that `create` returns, whose content must be identical. Nothing is written to a backend
   * meanwhile: entries wait in the memtable, up to its limit, and active reads and entries are not affected. If `create`
   * fails, nothing changes.
   */
  replaceBackend(create: () => Promise<Backend>): Promise<void> {
    const replaced = this.#replace(create);
    this.#replacing = Promise.allSettled([this.#replacing, replaced]);
    return replaced;
  }

  async #replace(create: () => Promise<Backend>): Promise<void> {
    while (this.#writing && !this.#isStopped) await this.#progress();
    if (this.#isStopped) throw stateClosedError();
    // Prevents other writes, as an active batch does.
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#writing = true;
    try {
      const backend = await create();
      this.#backend = backend;
      this.#writer = new BatchWriter(backend, this.#options);
    } finally {
      this.#writing = false;
      this.#wakeWaiters();
      this.#flushSoon();
    }
  }

  /** Stops writing. The log keeps what isn't in the backend; resolves when no write is in progress. */
  async stopWithoutFlush(): Promise<void> {
    this.#stop();
    await this.#replacing;
    await this.#writer.stop();
  }

  #flushSoon(): void {
    if (this.#isStopped || this.#entry === 'direct') return;
    const { rows, bytes } = this.#active;
    if (this.#writing) {
      // A batch needs free disk for twice its size, and a member's reserve must have that.
      if (bytes >= FLUSH_BYTES) this.#freeze(this.#applied);
      return;
    }
    if (this.#frozen.length > 0 || rows >= FLUSH_ROWS || bytes >= FLUSH_BYTES) {
      this.#startFlush();
      return;
    }
    this.#timer ??= this.#clock.schedule(FLUSH_DELAY_MS, () => {
      this.#timer = undefined;
      // During an entry, its end starts the flush.
      if (!this.#isStopped && this.#entry !== 'direct' && !this.#writing) this.#startFlush();
    });
  }

  /** Whether the active memtable contains rows, or entries were applied that no frozen memtable covers. */
  #isPending(applied: AppliedPosition): boolean {
    return this.#active.rows > 0 || applied.index > (this.#frozen[0]?.applied ?? this.#flushed).index;
  }

  #freeze(applied: AppliedPosition): void {
    const memtable = this.#active;
    this.#active = new Memtable();
    this.#push({ memtable, applied, isTxnBuffer: false });
  }

  #push(frozen: FrozenMemtable): void {
    this.#frozenCount++;
    this.#setFrozen([frozen, ...this.#frozen]);
  }

  #setFrozen(frozen: readonly FrozenMemtable[]): void {
    this.#frozen = frozen;
    this.#memtables = [this.#active, ...frozen.map(({ memtable }) => memtable)];
  }

  /** Writes the oldest frozen memtable first, together with the index of its last entry. */
  #startFlush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#frozen.length === 0) this.#freeze(this.#applied);
    const oldest = this.#frozen.at(-1);
    assert(oldest !== undefined, 'there is nothing to write');
    this.#writing = true;
    if (!oldest.memtable.hasDerivedRows) this.#writer.write(toBatch(oldest), () => this.#onWritten(oldest));
    else this.#writeDeletion(oldest).catch(this.#options.onFailure);
  }

  /** Writes the derived rows of a buffer in steps, and then its other rows. */
  async #writeDeletion(frozen: FrozenMemtable): Promise<void> {
    const { sliceRows = ENTRY_SLICE_ROWS } = this.#options;
    const steps = deletionSteps(this.#backend, frozen.memtable, frozen.applied.revision, sliceRows);
    for (;;) {
      await this.#clock.yield();
      if (this.#isStopped) return;
      const { done, value } = steps.next();
      if (done) return this.#writer.write(toBatch(frozen, value), () => this.#onWritten(frozen));
      if (value !== undefined) await this.#writeStep(value);
    }
  }

  async #writeStep(step: readonly Write[]): Promise<void> {
    this.#isBetweenSteps = true;
    while (this.#copiesInProgress > 0) await this.#progress();
    if (this.#isStopped) return;
    const batch = [...step, appliedRow(this.#flushed, { isUnfinished: true })];
    await new Promise<void>((resolve) => this.#writer.write(batch, resolve));
    // Whoever waits for the deletion learns that the disk doesn't hang.
    this.#wakeWaiters();
  }

  #onWritten({ applied }: FrozenMemtable): void {
    if (this.#isStopped) return;
    this.#writing = false;
    this.#isBetweenSteps = false;
    this.#writtenCount++;
    this.#flushed = applied;
    this.#setFrozen(this.#frozen.slice(0, -1));
    this.#wakeWaiters();
    if (this.#frozen.length > 0 || this.#isPending(this.#applied)) this.#flushSoon();
  }

  #stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#wakeWaiters();
  }

  #wakeWaiters(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const wake of waiters) wake();
  }
}

/** The stored rows of a frozen memtable as one batch, after `first`. It can be iterated again for a retry. */
function toBatch({ memtable, applied }: FrozenMemtable, first: readonly Write[] = []): Iterable<Write> {
  const last = appliedRow(applied);
  if (memtable.rows > LARGE_BATCH_ROWS || first.length > 0)
    return { [Symbol.iterator]: () => iterateWrites(first, memtable, last) };
  const writes = memtable.writes();
  writes.push(last);
  return writes;
}

function* iterateWrites(
  first: readonly Write[],
  memtable: Memtable,
  last: Write,
): Generator<Write, void, void> {
  yield* first;
  yield* memtable.iterateWrites();
  yield last;
}
