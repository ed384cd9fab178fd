import type { ByteString } from '../../lib/index.js';
import { assert, ConfetdError } from '../../lib/index.js';
import type { Clock, Timer } from '../../lib/io/index.js';
import {
  type Backend,
  type Row,
  type RowRange,
  stateClosedError,
  type TableName,
  type Write,
} from './backend/backend.js';
import { BatchWriter, type WriterOptions } from './batch-writer.js';
import { type Chunk, Memtable, mergedChunk, mergedRange } from './memtable.js';
import { type Applied, encodeApplied, readApplied } from './meta.js';
import type { TableAccess } from './table-access.js';

/** A memtable with this many rows or bytes is written immediately. */
const FLUSH_ROWS = 1_000;
const FLUSH_BYTES = 4 * 1024 * 1024;
/**
 * How long a smaller one waits for more. A batch takes a millisecond of processor time however small it is, and a sync
 * that competes with those of the log.
 */
const FLUSH_DELAY_MS = 500;
/** Larger batches are passed to the backend row by row. */
const LARGE_ROWS = 2_000;
/**
 * Layers with at most this many rows are merged into the active memtable; a larger layer becomes a frozen memtable
 * itself.
 */
const SMALL_LAYER_ROWS = 250;
/** Maximum number of such layers that may wait for the backend. */
const MAX_LAYERS = 2;
/** When more rows than this are pending, the member stops applying until a batch has been written. */
const MAX_PENDING_ROWS = 8_000;
const MAX_PENDING_BYTES = 32 * 1024 * 1024;

export interface TablesOptions extends WriterOptions {
  readonly backend: Backend;
}

/** A frozen memtable: complete entries that wait to be written to the backend. */
interface FrozenMemtable {
  readonly overlay: Memtable;
  /** The applied position after these entries. */
  readonly applied: Applied;
  /** Created by one long entry. */
  readonly isLayer: boolean;
}

/**
 * A memtable over the backend. Writes go to an ordered overlay in memory, which reads include. Complete prefixes of
 * entries, with the index of their last entry, are written to the backend asynchronously, one batch at a time. The log
 * keeps what isn't there yet: after a crash the entries after {@link flushedIndex} are applied again.
 */
export class Tables implements TableAccess {
  readonly #options: WriterOptions;
  readonly #clock: Clock;
  #backend: Backend;
  #writer: BatchWriter;
  /** Settles when no {@link replaceBackend} is in progress. */
  #replacing: Promise<unknown> = Promise.resolve();
  #active = new Memtable();
  /** Newest first; the last one is being written to the backend. */
  #frozen: readonly FrozenMemtable[] = [];
  /** {@link #active} followed by {@link #frozen}: the overlays that a read consults. */
  #overlays: readonly Memtable[] = [this.#active];
  #writing = false;
  #applied: Applied;
  #flushed: Applied;
  /** `apart`: the entry writes to its own layer, so the overlays contain complete entries only. */
  #entry: 'none' | 'direct' | 'apart' = 'none';
  #timer: Timer | undefined;
  #ended = false;
  #waiting: (() => void)[] = [];
  /** Numbers of frozen memtables created and written, for {@link flush}. */
  #made = 0;
  #written = 0;

  constructor({ backend, ...options }: TablesOptions) {
    this.#backend = backend;
    this.#clock = options.clock;
    this.#options = {
      ...options,
      onFailure: (error) => {
        if (this.#ended) return;
        this.#stop();
        options.onFailure(error);
      },
      onDiskFull: (full, reason) => {
        // Release callers that wait for a flush.
        this.#wakeWaiting();
        options.onDiskFull?.(full, reason);
      },
    };
    this.#writer = new BatchWriter(backend, this.#options);
    this.#applied = readApplied(backend);
    this.#flushed = this.#applied;
  }

  /** The last applied entry. */
  get applied(): Applied {
    return this.#applied;
  }

  /** Entries up to this index are durable in the backend, so the log may drop them. */
  get flushedIndex(): number {
    return this.#flushed.index;
  }

  /** Approximate memory held for changes that aren't in the backend yet. */
  get pendingBytes(): number {
    let bytes = 0;
    for (const overlay of this.#overlays) bytes += overlay.bytes;
    return bytes;
  }

  get isStopped(): boolean {
    return this.#ended;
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
    for (const { overlay } of this.#frozen) {
      const value = overlay.get(table, key);
      if (value !== undefined) return value;
    }
    return undefined;
  }

  /** `top` is the layer of an open entry. */
  range(table: TableName, range: RowRange, top?: Memtable): Row[] {
    if (range.end !== undefined && range.end <= range.start) return [];
    return mergedRange(this.#under(top), this.#backend, table, range);
  }

  chunk(table: TableName, range: RowRange, top?: Memtable): Chunk {
    if (range.end !== undefined && range.end <= range.start) return { rows: [], resumeAfter: undefined };
    return mergedChunk(this.#under(top), this.#backend, table, range);
  }

  #under(top: Memtable | undefined): readonly Memtable[] {
    return top === undefined ? this.#overlays : [top, ...this.#overlays];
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

  endEntry(applied: Applied): void {
    this.#end(applied, 'direct');
    this.#flushSoon();
  }

  /** Begins an entry whose writes go to a layer; until it ends, nothing else is affected. */
  beginBufferedEntry(): void {
    this.#begin('apart');
  }

  /** Makes the entry's writes visible. A large layer isn't copied. */
  endBufferedEntry(overlay: Memtable, applied: Applied): void {
    const before = this.#applied;
    this.#end(applied, 'apart');
    if (overlay.rows <= SMALL_LAYER_ROWS) {
      for (const { table, key, value } of overlay.eachWrite()) this.#active.set(table, key, value ?? null);
    } else {
      if (this.#isPending(before)) this.#freeze(before);
      this.#push({ overlay, applied, isLayer: true });
    }
    this.#flushSoon();
  }

  #begin(kind: 'direct' | 'apart'): void {
    assert(this.#entry === 'none', 'the previous entry has not ended');
    if (this.#ended) {
      throw new ConfetdError('disk', 'the state can no longer be written; see the error logged before this');
    }
    this.#entry = kind;
  }

  #end(applied: Applied, kind: 'direct' | 'apart'): void {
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
    if (this.#ended || !this.#writing) return undefined;
    let { rows, bytes } = this.#active;
    // Layers of long entries have their own limit, so that they don't delay short entries.
    let layers = 0;
    for (const { overlay, isLayer } of this.#frozen) {
      if (isLayer) layers++;
      rows += isLayer ? 0 : overlay.rows;
      bytes += isLayer ? 0 : overlay.bytes;
    }
    if (rows < share * MAX_PENDING_ROWS && bytes < share * MAX_PENDING_BYTES && layers < MAX_LAYERS) {
      return undefined;
    }
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /**
   * Resolves when everything applied so far is in the backend; later entries aren't waited for. Rejects with `disk` if
   * the backend has failed or is full.
   */
  async flush(): Promise<void> {
    assert(this.#entry !== 'direct', 'flush inside an entry');
    const last = this.#made + (this.#isPending(this.#applied) ? 1 : 0);
    for (;;) {
      if (this.#ended) throw new ConfetdError('disk', 'the state could not be written');
      if (this.isDiskFull) throw new ConfetdError('disk', "the state can't be written: its disk is full");
      if (this.#written >= last) return;
      if (!this.#writing) this.#startFlush();
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
  }

  /**
   * Switches to the backend that `make` returns, whose content must be identical. Nothing is written to a backend
   * meanwhile: entries wait in the memtable, up to its limit, and active reads and entries are not affected. If `make`
   * fails, nothing changes.
   */
  replaceBackend(make: () => Promise<Backend>): Promise<void> {
    const replaced = this.#replace(make);
    this.#replacing = Promise.allSettled([this.#replacing, replaced]);
    return replaced;
  }

  async #replace(make: () => Promise<Backend>): Promise<void> {
    while (this.#writing && !this.#ended) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    if (this.#ended) throw stateClosedError();
    // Prevents other writes, as an active batch does.
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#writing = true;
    try {
      const backend = await make();
      this.#backend = backend;
      this.#writer = new BatchWriter(backend, this.#options);
    } finally {
      this.#writing = false;
      this.#wakeWaiting();
      this.#flushSoon();
    }
  }

  /** Stops writing. The log keeps what isn't in the backend; resolves when no write is in progress. */
  async halt(): Promise<void> {
    this.#stop();
    await this.#replacing;
    await this.#writer.stop();
  }

  #flushSoon(): void {
    if (this.#ended || this.#entry === 'direct' || this.#writing) return;
    const { rows, bytes } = this.#active;
    if (this.#frozen.length > 0 || rows >= FLUSH_ROWS || bytes >= FLUSH_BYTES) {
      this.#startFlush();
      return;
    }
    this.#timer ??= this.#clock.schedule(FLUSH_DELAY_MS, () => {
      this.#timer = undefined;
      // During an entry, its end starts the flush.
      if (!this.#ended && this.#entry !== 'direct' && !this.#writing) this.#startFlush();
    });
  }

  /** Whether the active overlay contains rows, or entries were applied that no frozen memtable covers. */
  #isPending(applied: Applied): boolean {
    return this.#active.rows > 0 || applied.index > (this.#frozen[0]?.applied ?? this.#flushed).index;
  }

  #freeze(applied: Applied): void {
    const overlay = this.#active;
    this.#active = new Memtable();
    this.#push({ overlay, applied, isLayer: false });
  }

  #push(memtable: FrozenMemtable): void {
    this.#made++;
    this.#setFrozen([memtable, ...this.#frozen]);
  }

  #setFrozen(frozen: readonly FrozenMemtable[]): void {
    this.#frozen = frozen;
    this.#overlays = [this.#active, ...frozen.map(({ overlay }) => overlay)];
  }

  /** Writes the oldest frozen memtable first, together with the index of its last entry. */
  #startFlush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#frozen.length === 0) this.#freeze(this.#applied);
    const oldest = this.#frozen.at(-1);
    assert(oldest !== undefined, 'there is nothing to write');
    this.#writing = true;
    this.#writer.write(writesOf(oldest), () => this.#wrote(oldest));
  }

  #wrote({ applied }: FrozenMemtable): void {
    if (this.#ended) return;
    this.#writing = false;
    this.#written++;
    this.#flushed = applied;
    this.#setFrozen(this.#frozen.slice(0, -1));
    this.#wakeWaiting();
    if (this.#frozen.length > 0 || this.#isPending(this.#applied)) this.#flushSoon();
  }

  #stop(): void {
    this.#ended = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#wakeWaiting();
  }

  #wakeWaiting(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const wake of waiting) wake();
  }
}

/** A frozen memtable as one batch. It may be needed more than once. */
function writesOf({ overlay, applied }: FrozenMemtable): Iterable<Write> {
  const last: Write = { table: 'meta', key: 'applied', value: encodeApplied(applied) };
  if (overlay.rows > LARGE_ROWS) return { [Symbol.iterator]: () => eachWrite(overlay, last) };
  const writes = overlay.writes();
  writes.push(last);
  return writes;
}

function* eachWrite(overlay: Memtable, last: Write): Generator<Write, void, void> {
  yield* overlay.eachWrite();
  yield last;
}
