import { type ByteString, toByteString, toBytes } from '../../lib/index.ts';
import type { Row, RowRange, TableName } from './backend/backend.ts';
import { DerivedRows } from './derived-rows.ts';
import { type EventRecord, encodeEvent } from './events.ts';
import { eventKey, leaseBytes, leaseKeyKey, pastKey, runKey } from './keys.ts';
import { type Chunk, Memtable } from './memtable.ts';
import { modRevisionOf } from './record.ts';
import type { TableAccess } from './table-access.ts';
import type { Tables } from './tables.ts';
import { finalRunRow, pastRow, recordEndedAt } from './versions.ts';

/**
 * The tables as seen by an entry that is applied in time slices. Its writes are buffered until it ends, so that no
 * reader sees part of them, and an abandoned entry leaves no trace.
 *
 * A deletion adds three rows to the history, one of them with the value. The buffer can derive them from the key instead,
 * because the value stays in the tables below: in `latest` until deletion-steps.ts has moved it, and then in `past`.
 */
export class TxnBuffer implements TableAccess {
  readonly memtable = new Memtable();
  readonly #tables: Tables;
  /** The keys that were deleted by reference, each with its row of `runs`. A string takes less memory than a Buffer. */
  #deleted: DerivedRows<ByteString, ByteString> | undefined;
  /** The first lease from which a key was detached by reference, and those keys. */
  #detached: { readonly lease: bigint; readonly keys: DerivedRows<ByteString, null> } | undefined;
  /** Events by their position in the revision. */
  #events: DerivedRows<number, { readonly record: EventRecord }> | undefined;

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  /** The state was closed or replaced, so the buffered writes are discarded. */
  get isAbandoned(): boolean {
    return this.#tables.isStopped;
  }

  get(table: TableName, key: ByteString): Buffer | undefined {
    const buffered = this.memtable.get(table, key);
    return buffered === undefined ? this.#tables.get(table, key) : (buffered ?? undefined);
  }

  range(table: TableName, range: RowRange): Row[] {
    return this.#tables.range(table, range, this.memtable);
  }

  chunk(table: TableName, range: RowRange): Chunk {
    return this.#tables.chunk(table, range, this.memtable);
  }

  put(table: TableName, key: ByteString, value: Buffer): void {
    this.memtable.set(table, key, value);
  }

  remove(table: TableName, key: ByteString): void {
    this.memtable.set(table, key, null);
  }

  /** Has the effect of `deleteVersion`, but doesn't keep `record`, which must be from before the entry's `revision`. */
  deleteByReference(key: ByteString, revision: number, record: Buffer): void {
    this.#deleted ??= this.#deriveVersions(revision);
    this.#deleted.set(key, toByteString(finalRunRow(record)));
  }

  /** Removes the row of `leaseKeys` of a key that was deleted by reference. */
  detachByReference(key: ByteString, lease: bigint): void {
    this.#detached ??= { lease, keys: this.#deriveDetached(lease) };
    if (this.#detached.lease === lease) this.#detached.keys.set(key, null);
    else this.remove('leaseKeys', leaseKeyKey(lease, key));
  }

  /** Has the effect of putting the row of an event that isn't the first of the entry's `revision`. */
  putEventByReference(revision: number, sub: number, event: { readonly record: EventRecord }): void {
    this.#events ??= this.#deriveEvents(revision);
    this.#events.set(sub, event);
  }

  #deriveVersions(revision: number): DerivedRows<ByteString, ByteString> {
    const deleted = new DerivedRows<ByteString, ByteString>();
    this.memtable.derive('latest', deleted.asTable({ key: (key) => key, value: () => null }));
    this.memtable.derive(
      'past',
      deleted.asTable({
        key: (key) => pastKey(revision, key),
        value: (key) => this.#readDeleted(key, revision),
      }),
    );
    this.memtable.derive(
      'runs',
      deleted.asTable({ key: (key) => runKey(key, revision), value: (_, run) => toBytes(run) }),
    );
    return deleted;
  }

  #deriveDetached(lease: bigint): DerivedRows<ByteString, null> {
    const keys = new DerivedRows<ByteString, null>();
    const prefix = leaseBytes(lease);
    this.memtable.derive('leaseKeys', keys.asTable({ key: (key) => prefix + key, value: () => null }));
    return keys;
  }

  #deriveEvents(revision: number): DerivedRows<number, { readonly record: EventRecord }> {
    const events = new DerivedRows<number, { readonly record: EventRecord }>();
    this.memtable.derive(
      'events',
      events.asTable({
        key: (sub) => eventKey(revision, sub),
        value: (_, { record }) => encodeEvent(record),
      }),
    );
    return events;
  }

  #readDeleted(key: ByteString, revision: number): Buffer {
    const get: TableAccess['get'] = (table, row) => this.#tables.getBelow(this.memtable, table, row);
    const record = get('latest', key);
    if (record !== undefined && modRevisionOf(record) < revision) return pastRow(record);
    return recordEndedAt({ get }, key, revision);
  }
}
