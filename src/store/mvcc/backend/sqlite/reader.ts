import type { ByteString } from '../../../../lib/index.ts';
import type { Row, RowRange, StateSize, TableName } from '../backend.ts';
import { connect, rollBack } from './database.ts';
import type { Connection } from './driver.ts';
import { TableReader } from './table-reader.ts';

/**
 * A read-only connection to a database, with the reads of `Backend`. Errors are SQLite's, or a `CorruptionError`.
 *
 * Reads share a transaction, because its locks cost more than a search. So they see the state at the first of them,
 * until {@link refresh}.
 */
export class SqliteReader {
  readonly #connection: Connection;
  readonly #tables = new Map<TableName, TableReader>();
  readonly #newTable = (name: TableName) => new TableReader(this.#connection, name);

  constructor(directory: string) {
    this.#connection = connect(directory, 'rw');
    this.#connection.exec('PRAGMA query_only = ON');
  }

  get(table: TableName, key: ByteString): Buffer | undefined {
    return this.#table(table).get(key);
  }

  range(table: TableName, range: RowRange): Row[] {
    return this.#table(table).range(range);
  }

  regionOf(table: TableName, key: ByteString): number {
    return this.#table(table).regionOf(key);
  }

  size(): StateSize {
    const number = (sql: string) => Object.values(this.#connection.prepare<object>(sql).get() ?? {})[0] ?? 0;
    this.#beginTransaction();
    const pageBytes = number('PRAGMA page_size');
    const total = pageBytes * number('PRAGMA page_count');
    const free = pageBytes * number('PRAGMA freelist_count');
    return { total, inUse: total - free, history: number('SELECT CAST(bytes AS REAL) FROM history') };
  }

  /** Ends the transaction. The next read sees all that has been committed until then. */
  refresh(): void {
    rollBack(this.#connection);
  }

  close(): void {
    this.#connection.close();
  }

  #table(name: TableName): TableReader {
    this.#beginTransaction();
    return this.#tables.getOrInsertComputed(name, this.#newTable);
  }

  #beginTransaction(): void {
    if (!this.#connection.isTransaction) this.#connection.exec('BEGIN');
  }
}
