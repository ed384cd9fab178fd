import { assert, type ByteString, type SliceBudget, type Sliced } from '../../lib/index.ts';
import { StoredEvent_Previous, type V2Record } from '../../proto/generated/store.ts';
import type { Authors } from './authors.ts';
import type { TableName } from './backend/backend.ts';
import { deletedKeyValue, encodeEvent, NO_STAMP, type Stamp } from './events.ts';
import {
  checkKey,
  eventKey,
  keyOfLeaseKey,
  LEASE_KEY_ROW,
  latestBounds,
  leaseBounds,
  leaseKeyKey,
} from './keys.ts';
import { type Deletion, DeletionEvent, type LiveEvent, LoadedEvent } from './live-event.ts';
import { RangeScan, scanInSlices, singleKeyResult } from './read/range-scan.ts';
import { keyValueAt } from './read/single-key.ts';
import { decodeRecord } from './record.ts';
import { type RowAccess, scanChunks, type TableAccess, tableRows } from './table-access.ts';
import type { TxnBuffer } from './txn-buffer.ts';
import type { KeyValue, Origin, RangeQuery, RangeResult } from './types.ts';
import { deleteVersion, pairEndedAt, putVersion, recordEndedAt } from './versions.ts';

/** Rows read at once while deleting keys. */
const CHUNK_ROWS = 250;
/**
 * The memory that a buffered transaction spends on the keys that it deletes first, which saves most entries from reading
 * their values twice: 1 MB by default. It deletes further keys by reference. The resulting rows are the same.
 */
const KEPT_BYTES_PER_SLICE_ROW = 5_000;
/** The approximate memory of a deleted key's rows and event, without its value. */
const KEPT_OVERHEAD_BYTES = 1024;

/** Tables that the MVCC store maintains itself. */
type StoreTable = 'latest' | 'past' | 'runs' | 'events' | 'authors' | 'leaseKeys';
/** The tables without history, which other modules read and write: leases, members, alarms, users and so on. */
export type AuxiliaryTable = Exclude<TableName, StoreTable>;

/** The part of the store that the open transaction uses. */
export interface TxnStore {
  readonly revision: number;
  readonly authors: Authors;
  readonly tables: TableAccess;

  checkRevision(revision: number): void;
  compact(revision: number): Promise<void>;
  commit(entry: CommittedEntry): void;
}

/** The effects of an entry when they become visible. */
export interface CommittedEntry {
  readonly index: number;
  readonly term: number;
  readonly revision: number;
  readonly events: readonly LiveEvent[];
  /** What watchers of paths see instead of the events if the revision was created through the v2 API. */
  readonly v2Event: LiveEvent | undefined;
  /** The buffer that contains the entry's writes; undefined if they are already in the tables. */
  readonly buffer: TxnBuffer | undefined;
}

/** Where a transaction's writes go. */
export interface TxnRows {
  /** The tables, with the buffer on top if there is one. */
  readonly rows: TableAccess;
  /** The transaction's own buffer if it may yield to the event loop; undefined if it runs synchronously. */
  readonly buffer: TxnBuffer | undefined;
  readonly budget: SliceBudget;
  /** Who proposed the entry; undefined if that isn't known. */
  readonly origin: Origin | undefined;
}

/**
 * The effects of one log entry. All writes share one revision; without writes the revision doesn't change. A key has at
 * most one event per revision, for its last change. Operations that may take long run in time slices. A buffered
 * transaction may yield to the event loop between time slices, and its effects are invisible until it ends.
 */
export class WriteTxn {
  /** Signals when a slice of this entry is full. */
  readonly budget: SliceBudget;
  readonly #store: TxnStore;
  readonly #rows: TableAccess;
  readonly #buffer: TxnBuffer | undefined;
  readonly #origin: Origin | undefined;
  /** The revision that the first write creates. */
  readonly #newRevision: number;
  #wrote = false;
  /**
   * The row of `latest` that was read last, until the next write: a transaction often compares a key before it puts it.
   */
  #lastRead: { readonly key: ByteString; readonly record: Buffer | undefined } | undefined;
  #events: LiveEvent[] = [];
  /** Length of the initial run of events whose keys are in ascending order. */
  #sortedCount = 0;
  /** Positions of the remaining events by key. */
  #positions: Map<ByteString, number> | undefined;
  #anyReplaced = false;
  /** Number of events whose rows have been written, and the number of those rows. */
  #eventsWritten = 0;
  #rowsWritten = 0;
  #keptBytes = 0;
  /** Shared by the events of the keys that are deleted by reference. */
  #deletion: Deletion | undefined;
  #v2: V2Record | undefined;
  #commitListeners: (() => void)[] | undefined;
  #ended = false;

  constructor(store: TxnStore, { rows, buffer, budget, origin }: TxnRows) {
    this.#store = store;
    this.#newRevision = store.revision + 1;
    this.#rows = rows;
    this.#buffer = buffer;
    this.#origin = origin;
    this.budget = budget;
  }

  /** The current revision as seen by this transaction: the new one after its first write. */
  get revision(): number {
    return this.#wrote ? this.#newRevision : this.#newRevision - 1;
  }

  /**
   * The transaction was abandoned because the state was closed or replaced: it must not continue, and its writes are
   * discarded.
   */
  get isAbandoned(): boolean {
    return this.#buffer?.isAbandoned === true;
  }

  get(key: ByteString): KeyValue | undefined {
    const record = this.#latest(key);
    return record === undefined ? undefined : decodeRecord(key, record);
  }

  #latest(key: ByteString): Buffer | undefined {
    if (this.#lastRead?.key !== key) this.#lastRead = { key, record: this.#rows.get('latest', key) };
    return this.#lastRead.record;
  }

  /** Like {@link range} for a single key, but without time slices. */
  rangeSingleKey(query: RangeQuery): RangeResult {
    this.#store.checkRevision(query.revision);
    const { revision } = this;
    const at = query.revision > 0 ? query.revision : revision;
    return singleKeyResult(query, keyValueAt(this.#rows, query.key, at, revision), revision);
  }

  /** Includes earlier writes of this transaction. Throws `out_of_range` for a compacted or future revision. */
  *range(query: RangeQuery): Sliced<RangeResult> {
    if (query.end === '') return this.rangeSingleKey(query);
    this.#store.checkRevision(query.revision);
    const at = query.revision > 0 ? query.revision : this.revision;
    return yield* scanInSlices(new RangeScan(this.#rows, query, at, this.revision), this.budget, this);
  }

  /**
   * Stores a pair and returns the previous one. The caller must check that the lease exists, and must not modify
   * `value` afterwards: the event refers to it.
   */
  put(key: ByteString, value: Buffer, lease: bigint): KeyValue | undefined {
    checkKey(key);
    const record = this.#latest(key);
    const previous = record === undefined ? undefined : decodeRecord(key, record);
    const kv: KeyValue = {
      key,
      value,
      createRevision: previous?.createRevision ?? this.#newRevision,
      modRevision: this.#newRevision,
      version: (previous?.version ?? 0) + 1,
      lease,
    };
    const stored = putVersion(this.#rows, kv, record);
    this.#moveLease(key, previous?.lease ?? 0n, lease);
    this.#addEvent(new LoadedEvent('put', kv, previous, stored));
    return previous;
  }

  /** Deletes one key and returns its previous pair. */
  delete(key: ByteString, expired = false): KeyValue | undefined {
    const record = this.#latest(key);
    return record === undefined ? undefined : this.#delete(key, record, expired);
  }

  /** Deletes one key (`end` is '') or a range, and returns the number of keys. `onDeleted` gets their pairs in order. */
  *deleteRange(key: ByteString, end: ByteString, onDeleted?: (previous: KeyValue) => void): Sliced<number> {
    let count = 0;
    const limit = Math.min(CHUNK_ROWS, this.budget.rows);
    const range = { ...latestBounds(key, end === '' ? `${key}\0` : end), limit, omitsLargeValues: true };
    for (const { rows, resumeAfter } of scanChunks(tableRows(this.#rows, 'latest'), range)) {
      for (const row of rows) {
        const record = row.value.length > 0 ? row.value : this.#latest(row.key);
        assert(record !== undefined, 'no other entry deletes a key meanwhile');
        const previous = this.#delete(row.key, record, false);
        onDeleted?.(previous);
        count++;
        if (this.budget.consume(1, record.length)) yield;
      }
      // The rest of a full chunk were rows that had been removed before.
      if (resumeAfter !== undefined && this.budget.consume(limit - rows.length)) yield;
    }
    return count;
  }

  /** Deletes the keys attached to a lease, in order. */
  *deleteLeaseKeys(lease: bigint): Sliced<void> {
    const limit = Math.min(CHUNK_ROWS, this.budget.rows);
    const range = { ...leaseBounds(lease), limit, keysOnly: true };
    for (const { rows } of scanChunks(tableRows(this.#rows, 'leaseKeys'), range)) {
      for (const row of rows) {
        const previous = this.delete(keyOfLeaseKey(row.key), true);
        if (this.budget.consume(1, previous?.value.length)) yield;
      }
    }
  }

  /** The rows of a table without history, such as leases or members. */
  table(name: AuxiliaryTable): RowAccess {
    return tableRows(this.#rows, name);
  }

  /**
   * Stores etcd v2's view of this revision. It creates the revision even if no key changes; watchers of keys then see
   * nothing of it.
   */
  setV2Record(record: V2Record): void {
    this.#wrote = true;
    this.#v2 = record;
  }

  /**
   * Makes history before `revision` unreadable immediately and deletes it in the background. Resolves when it is
   * deleted (etcd's `physical`). Throws `out_of_range` for a future revision, or one at or below the compacted
   * revision.
   */
  compact(revision: number): Promise<void> {
    return this.#store.compact(revision);
  }

  /** Runs `listener` synchronously with the commit that makes the entry visible; never if the entry is abandoned. */
  onCommit(listener: () => void): void {
    this.#commitListeners ??= [];
    this.#commitListeners.push(listener);
  }

  /** Writes the events' rows in time slices; otherwise {@link end} writes them all at once. No write may follow. */
  *writeEventRows(): Sliced<void> {
    while (this.#eventsWritten < this.#events.length) {
      const rows = Math.min(this.#events.length - this.#eventsWritten, CHUNK_ROWS, this.budget.rows);
      this.#writeEvents(this.#eventsWritten + rows);
      if (this.budget.consume(rows)) yield;
    }
  }

  /**
   * Ends the entry: its effects are visible, and watchers have been notified when this returns (soon afterwards if
   * there are very many events).
   */
  end(index: number, term: number): void {
    assert(!this.#ended && !this.isAbandoned, 'a transaction ends once');
    this.#ended = true;
    this.#writeEvents(this.#events.length);
    const events = this.#anyReplaced ? this.#events.filter(({ replaced }) => !replaced) : this.#events;
    const [first] = events;
    if (first !== undefined) first.origin = this.#origin;
    const v2Event = this.#v2 === undefined ? undefined : this.#createV2Event(first, this.#v2);
    if (this.#commitListeners !== undefined) for (const listener of this.#commitListeners) listener();
    this.#store.commit({ index, term, revision: this.revision, events, v2Event, buffer: this.#buffer });
  }

  #createV2Event(first: LiveEvent | undefined, v2: V2Record): LiveEvent {
    const v2Event =
      first ??
      new LoadedEvent('delete', deletedKeyValue('', this.#newRevision), undefined, StoredEvent_Previous.NONE);
    v2Event.v2 = v2;
    if (first === undefined) {
      v2Event.origin = this.#origin;
      this.#rows.put(
        'events',
        eventKey(this.#newRevision, 0),
        encodeEvent(v2Event.record, v2, this.#stamp()),
      );
    }
    return v2Event;
  }

  #writeEvents(end: number): void {
    for (; this.#eventsWritten < end; this.#eventsWritten++) {
      const event = this.#events[this.#eventsWritten] as LiveEvent;
      if (event.replaced) continue;
      const sub = this.#rowsWritten++;
      if (sub > 0 && event instanceof DeletionEvent) {
        this.#buffer?.putEventByReference(this.#newRevision, sub, event);
        continue;
      }
      const row = sub === 0 ? encodeEvent(event.record, this.#v2, this.#stamp()) : encodeEvent(event.record);
      this.#rows.put('events', eventKey(this.#newRevision, sub), row);
    }
  }

  #stamp(): Stamp {
    return this.#origin === undefined ? NO_STAMP : this.#store.authors.stamp(this.#rows, this.#origin);
  }

  #delete(key: ByteString, record: Buffer, expired: boolean): KeyValue {
    const previous = decodeRecord(key, record);
    const revision = this.#newRevision;
    const hasKeptEnough = this.#keptBytes >= KEPT_BYTES_PER_SLICE_ROW * this.budget.rows;
    if (this.#buffer !== undefined && hasKeptEnough && previous.modRevision < revision) {
      this.#buffer.deleteByReference(key, revision, record);
      if (previous.lease !== 0n) this.#buffer.detachByReference(key, previous.lease);
      if (this.#deletion?.expired !== expired) this.#deletion = liveDeletion(this.#store, revision, expired);
      this.#addEvent(new DeletionEvent(key, this.#deletion));
    } else {
      this.#keptBytes += KEPT_OVERHEAD_BYTES + record.length;
      const stored = deleteVersion(this.#rows, key, revision, record);
      this.#addEvent(new LoadedEvent('delete', deletedKeyValue(key, revision), previous, stored, expired));
      this.#moveLease(key, previous.lease, 0n);
    }
    return previous;
  }

  #moveLease(key: ByteString, from: bigint, to: bigint): void {
    if (from === to) return;
    const rows = this.#rows;
    if (from !== 0n) rows.remove('leaseKeys', leaseKeyKey(from, key));
    if (to !== 0n) rows.put('leaseKeys', leaseKeyKey(to, key), LEASE_KEY_ROW);
  }

  #addEvent(event: LiveEvent): void {
    this.#wrote = true;
    this.#lastRead = undefined;
    const { key } = event;
    const at = this.#events.length;
    if (this.#sortedCount === at && (at === 0 || key > (this.#events[at - 1] as LiveEvent).key)) {
      // When a range is deleted, keys are ascending and unique, so events can be found without a map of a hundred
      // thousand keys.
      this.#events.push(event);
      this.#sortedCount++;
      return;
    }
    this.#positions ??= new Map();
    const before = this.#events[this.#positions.get(key) ?? this.#findInSorted(key)];
    this.#positions.set(key, at);
    if (before === undefined) {
      this.#events.push(event);
      return;
    }
    // The second change of this key in this revision: the previous version is the one from before the revision.
    before.replaced = true;
    this.#anyReplaced = true;
    const stored = Math.max(before.stored, event.stored) as StoredEvent_Previous;
    const previous =
      stored === StoredEvent_Previous.NONE
        ? undefined
        : decodeRecord(key, recordEndedAt(this.#rows, key, this.#newRevision));
    this.#events.push(new LoadedEvent(event.type, event.kv, previous, stored, event.expired));
  }

  /** Returns −1 if the key isn't in the initial ascending run. */
  #findInSorted(key: ByteString): number {
    let low = 0;
    let high = this.#sortedCount - 1;
    while (low <= high) {
      const middle = (low + high) >>> 1;
      const found = (this.#events[middle] as LiveEvent).key;
      if (found === key) return middle;
      if (found < key) low = middle + 1;
      else high = middle - 1;
    }
    return -1;
  }
}

/** Created outside of the transaction, so that a slow watcher's events don't keep its buffer in memory. */
function liveDeletion(store: TxnStore, revision: number, expired: boolean): Deletion {
  return { revision, expired, previous: (key) => pairEndedAt(store.tables, key, revision) };
}
