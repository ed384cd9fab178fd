import { rmSync, statSync, writeFileSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { defer, isOutOfSpace } from '../../../../lib/index.ts';
import type { TableName } from '../backend.ts';
import { checkSchema, connect, createTables, DATABASE_FILE, readSchema, rollBack } from './database.ts';
import type { Connection } from './driver.ts';
import { ResultCode, resultCode, SqliteError } from './errors.ts';
import { checkHeader, numberBatch } from './file-header.ts';
import { decodeSlice, type Slice } from './row-format.ts';
import { copyDatabase, type Steps, verifyDatabase } from './scan.ts';
import { TableWriter } from './table-writer.ts';

/** SQLite's write-ahead log is moved into the database, by a checkpoint, when it has grown beyond this size. */
const CHECKPOINT_BYTES = 4 * 1024 * 1024;
/** How long a checkpoint waits for the member's thread to end its transaction. Then it is left to the next batch. */
const CHECKPOINT_WAIT_MS = 100;
/** The size of the file that tells whether the disk has space. It is more than SQLite adds to a file with one write. */
const PROBE_BYTES = 64 * 1024;

/**
 * Everything that writes a database, syncs it or takes long. All of it blocks, so it runs in a thread of its own. Errors
 * have a result code: `FULL` means that nothing was changed, and that the call may be repeated.
 */
export class SqliteWriter {
  readonly #directory: string;
  #openConnection: Connection | undefined;
  readonly #tables = new Map<TableName, TableWriter>();
  readonly #newTable = (name: TableName) => new TableWriter(this.#connection, name);
  #copiesInProgress = 0;
  #isAborted = false;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Opens the database, and recovers from a crash. With `mayCreate`, a missing or empty file becomes a new database. */
  open(mayCreate: boolean): void {
    try {
      this.#open(mayCreate);
    } catch (error) {
      throw this.#explain(error);
    }
  }

  #open(mayCreate: boolean): void {
    checkHeader(`${this.#directory}/${DATABASE_FILE}`);
    const connection = connect(this.#directory, 'rwc');
    this.#openConnection = connection;
    // An automatic checkpoint would hide its errors, such as a failed sync.
    connection.exec(`
      PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
      PRAGMA wal_autocheckpoint = 0; PRAGMA busy_timeout = ${CHECKPOINT_WAIT_MS}`);
    if (mayCreate && readSchema(connection).length === 0) {
      connection.exec('BEGIN');
      createTables(connection);
      connection.exec('COMMIT');
    }
    checkSchema(connection);
    // SQLite silently opens a file for reading if it may not write it. This statement then fails, and changes nothing.
    connection.exec('DELETE FROM history WHERE false');
    // With the statistics of an `ANALYZE`, SQLite would keep scanning a table that was small then, however it has grown,
    // even for a range of rowids.
    connection.exec('DROP TABLE IF EXISTS sqlite_stat1; DROP TABLE IF EXISTS sqlite_stat4');
    // If the last process died before a sync, or the sync failed, some batches are only in the page cache. The
    // checkpoint writes them again and syncs them, before the member relies on them.
    this.#checkpoint();
  }

  /** Adds a slice to the open batch. After the last slice, the batch is durable. An error discards the whole batch. */
  write({ bytes, isLast }: Slice): void {
    const connection = this.#connection;
    // The last batch's checkpoint may have been put off. Further batches must not take the space that it still needs.
    if (!connection.isTransaction) this.#checkpoint(CHECKPOINT_BYTES);
    try {
      if (!connection.isTransaction) {
        connection.exec('BEGIN');
        numberBatch(connection, this.#logBytes() === 0);
      }
      let growth = 0;
      for (const write of decodeSlice(bytes)) growth += this.#table(write.table).write(write);
      if (growth !== 0) connection.exec(`UPDATE history SET bytes = bytes + ${growth}`);
      if (isLast) connection.exec('COMMIT');
    } catch (error) {
      rollBack(connection);
      const explained = this.#explain(error);
      // The discarded batch still takes space in the write-ahead log, and the member's own log may need it.
      if (resultCode(explained) === ResultCode.FULL) this.#checkpoint();
      throw explained;
    }
    if (isLast) this.#checkpoint(CHECKPOINT_BYTES);
  }

  /** Moves the write-ahead log into the database and empties it, if it is larger than `minBytes`. */
  #checkpoint(minBytes = 0): void {
    // A copy reads an older state, which a checkpoint must not overwrite.
    if (this.#copiesInProgress > 0) return;
    if (this.#logBytes() <= minBytes) return;
    try {
      this.#connection.exec('PRAGMA wal_checkpoint(TRUNCATE)');
    } catch (error) {
      // Without space, the batches stay in the write-ahead log, where they are durable too.
      if (resultCode(this.#explain(error)) !== ResultCode.FULL) throw error;
    }
  }

  #logBytes(): number {
    return statSync(`${this.#directory}/${DATABASE_FILE}-wal`).size;
  }

  /** See {@link verifyDatabase}. */
  verify(): Promise<void> {
    return this.#run(verifyDatabase(this.#directory));
  }

  /** See {@link copyDatabase}. */
  async copy(target: string): Promise<void> {
    this.#copiesInProgress++;
    using _ = defer(() => this.#copiesInProgress--);
    await this.#run(copyDatabase(this.#directory, target));
  }

  /** Makes each verification and copy fail after its present step. Batches can still be written. */
  abortScans(): void {
    this.#isAborted = true;
  }

  /** No other call may be in progress. As the last connection, this one makes a checkpoint, and removes the write-ahead log. */
  close(): void {
    this.#openConnection?.close();
    this.#openConnection = undefined;
  }

  get #connection(): Connection {
    if (this.#openConnection === undefined) throw new Error('the database is not open');
    return this.#openConnection;
  }

  /** Between the steps, the thread receives its other calls. So a batch waits for one step at most. */
  async #run(steps: Steps): Promise<void> {
    for (const _ of steps) {
      await setImmediate();
      if (this.#isAborted) throw new Error('the scan of the database was aborted');
    }
  }

  #table(name: TableName): TableWriter {
    return this.#tables.getOrInsertComputed(name, this.#newTable);
  }

  /**
   * Gives a write that failed for lack of space the result code `FULL`. SQLite does that only for ENOSPC.
   * It reports an exceeded disk quota as an I/O error without the system's code, so we write a small file to learn that.
   */
  #explain(error: unknown): unknown {
    if (resultCode(error) !== ResultCode.IOERR_WRITE) return error;
    const probe = `${this.#directory}/probe`;
    try {
      writeFileSync(probe, Buffer.alloc(PROBE_BYTES));
      return error;
    } catch (cause) {
      return isOutOfSpace(cause) ? new SqliteError('database or disk is full', ResultCode.FULL) : error;
    } finally {
      rmSync(probe, { force: true });
    }
  }
}
