import type { ByteString } from '../../lib/index.js';
import type { Row, RowRange, TableName } from './backend/backend.js';
import { type Chunk, Memtable } from './memtable.js';
import type { TableAccess } from './table-access.js';
import type { Tables } from './tables.js';

/**
 * The tables as seen by an entry that is applied in time slices. Its writes are buffered until it ends, so that no
 * reader sees part of them, and an abandoned entry leaves no trace.
 */
export class TxnBuffer implements TableAccess {
  readonly memtable = new Memtable();
  readonly #tables: Tables;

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
}
