import type { ByteString } from '../../lib/index.ts';
import type { Row, RowRange, TableName } from './backend/backend.ts';
import type { Chunk } from './memtable.ts';

/**
 * Rows of an entry, and of the events it creates, per time slice: about a millisecond of work before yielding to the
 * event loop.
 */
export const ENTRY_SLICE_ROWS = 200;

/** Read access to the rows of all tables. */
export interface TableReads {
  get(table: TableName, key: ByteString): Buffer | undefined;
  /** Current rows in order, up to the limit. A caller that yields must start again from a key. */
  range(table: TableName, range: RowRange): Row[];
  /** Part of a range, in a bounded number of steps even if many rows were removed there. */
  chunk(table: TableName, range: RowRange): Chunk;
}

/** Read and write access to the rows of all tables. */
export interface TableAccess extends TableReads {
  put(table: TableName, key: ByteString, value: Buffer): void;
  remove(table: TableName, key: ByteString): void;
}

/** Read access to one table, such as leases, members, alarms or users. */
export interface RowReads {
  get(key: ByteString): Buffer | undefined;
  range(range: RowRange): Row[];
  /** Like `range`, in a bounded number of steps even if many rows were removed there. */
  chunk(range: RowRange): Chunk;
}

/** Read and write access to one table. Rows are written in the same batch as the entry that they belong to. */
export interface RowAccess extends RowReads {
  put(key: ByteString, value: Buffer): void;
  remove(key: ByteString): void;
}

/** The rows of one table. */
export function tableRows(tables: TableAccess, name: TableName): RowAccess {
  return {
    get: (key) => tables.get(name, key),
    range: (range) => tables.range(name, range),
    chunk: (range) => tables.chunk(name, range),
    put: (key, value) => tables.put(name, key, value),
    remove: (key) => tables.remove(name, key),
  };
}

/**
 * Iterates over a range in chunks of up to `range.limit` rows. Chunks are read lazily, so rows may change between them.
 */
export function* scanChunks(rows: Pick<RowReads, 'chunk'>, range: RowRange): Generator<Chunk, void> {
  for (let start: ByteString | undefined = range.start; start !== undefined;) {
    const chunk: Chunk = rows.chunk({ ...range, start });
    yield chunk;
    start = chunk.resumeAfter === undefined ? undefined : `${chunk.resumeAfter}\0`;
  }
}
