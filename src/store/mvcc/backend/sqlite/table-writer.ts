import { HISTORY_TABLES, type TableName } from '../backend.ts';
import type { Connection, Statement } from './driver.ts';
import { type EncodedWrite, HEADER_BYTES } from './row-format.ts';

/**
 * What a row takes besides its key, header and value: its number and its cell, in the table and in the index. This follows
 * from SQLite's file format, and can't be tuned: the stored size of the history includes it.
 */
const ROW_OVERHEAD_BYTES = 20;

/**
 * Writes the rows of one table, and measures the history on the way. Triggers could do that, but they double the cost of
 * a row, and SQLite can report the size of a table only by reading all of it.
 */
export class TableWriter {
  readonly #isHistory: boolean;
  readonly #put: Statement;
  readonly #insertIfNew: Statement;
  readonly #remove: Statement;
  readonly #find: Statement<{ readonly valueLength: number }>;

  constructor(connection: Connection, table: TableName) {
    const insert = `INSERT INTO ${table} (key, header, value) VALUES (?, ?, ?) ON CONFLICT (key)`;
    this.#isHistory = HISTORY_TABLES.includes(table);
    this.#put = connection.prepare(
      `${insert} DO UPDATE SET header = excluded.header, value = excluded.value`,
    );
    this.#insertIfNew = connection.prepare(`${insert} DO NOTHING`);
    this.#remove = connection.prepare(`DELETE FROM ${table} WHERE key = ?`);
    this.#find = connection.prepare(`SELECT length(value) AS valueLength FROM ${table} WHERE key = ?`);
  }

  /** Returns the number of bytes by which the history has grown, which is negative if it has shrunk. */
  write(write: EncodedWrite): number {
    if (!this.#isHistory) {
      this.#putOrRemove(write);
      return 0;
    }
    const { key, header, value } = write;
    const added = rowBytes(key, value?.length);
    // Nearly every row of the history is new, and then there is no old one to measure.
    if (value !== undefined && this.#insertIfNew.run(key, header, value).changes === 1) return added;
    const removed = rowBytes(key, this.#find.get(key)?.valueLength);
    this.#putOrRemove(write);
    return added - removed;
  }

  #putOrRemove({ key, header, value }: EncodedWrite): void {
    if (value === undefined) this.#remove.run(key);
    else this.#put.run(key, header, value);
  }
}

/** The space that a row takes, with its key in the index too. Without a value there is no row. */
function rowBytes(key: Uint8Array, valueLength: number | undefined): number {
  return valueLength === undefined ? 0 : 2 * key.length + HEADER_BYTES + valueLength + ROW_OVERHEAD_BYTES;
}
