/*
 * The two jobs that read a whole database: verifying it, and copying it. SQLite has a statement for each,
 * `PRAGMA quick_check` and `VACUUM INTO`, but neither can be interrupted, and at a gigabyte they would hold up batches
 * and a shutdown for many seconds. So each job is a generator that yields after a few milliseconds of work. Returning
 * from the generator early releases its connection.
 */
import { type ByteString, toBytes } from '../../../../lib/index.ts';
import { TABLES, type TableName } from '../backend.ts';
import { connect, createTables, prepareUrl } from './database.ts';
import type { Connection } from './driver.ts';
import { CorruptionError } from './errors.ts';
import { TableReader } from './table-reader.ts';

/** The rows of a larger step would outlive the young generation, and their memory would be freed only much later. */
const STEP_ROWS = 128;
const STEP_BYTES = 1024 * 1024;

export type Steps = Generator<void, void, void>;
type OnRows = (first: ByteString, last: ByteString) => void;

/**
 * Verifies every row of the database in a directory. Batches may be committed between the steps, but not during one.
 * @throws {@link CorruptionError}, or SQLite's error, at the first damage.
 */
export function* verifyDatabase(directory: string): Steps {
  using connection = connect(directory, 'rw');
  checkBookkeeping(connection);
  for (const table of TABLES) yield* verifyTable(connection, table);
}

/**
 * Copies a database, as it is at the first step, into an empty directory, and verifies each row on the way. The copy has
 * no free pages, and isn't synced.
 * @throws like {@link verifyDatabase}, and SQLite's error if the copy can't be written.
 */
export function* copyDatabase(directory: string, target: string): Steps {
  using connection = connect(directory, 'rw');
  connection.prepare('ATTACH ? AS copy').run(prepareUrl(target, 'rwc'));
  // A copy that isn't complete is removed, so it needs no journal on the disk.
  connection.exec('PRAGMA copy.journal_mode = MEMORY; PRAGMA copy.synchronous = OFF; BEGIN');
  createTables(connection, 'copy');
  checkBookkeeping(connection);
  connection.exec('UPDATE copy.history SET bytes = (SELECT bytes FROM main.history)');
  for (const table of TABLES) {
    const copyRows = connection.prepare(`
        INSERT INTO copy.${table} (key, header, value)
        SELECT key, header, value FROM main.${table} WHERE key BETWEEN ? AND ? ORDER BY key`);
    yield* verifyTable(connection, table, (first, last) => copyRows.run(toBytes(first), toBytes(last)));
  }
  connection.exec('COMMIT');
}

/** Has SQLite check the small structures: the list of tables, with that the list of free pages, and table `history`. */
function checkBookkeeping(connection: Connection): void {
  for (const table of ['sqlite_schema', 'history']) {
    const result = connection.prepare<{ quick_check: string }>(`PRAGMA main.quick_check(${table})`).get();
    if (result?.quick_check !== 'ok')
      throw new CorruptionError(`${result?.quick_check}`.replaceAll('\n', ' '));
  }
}

/**
 * Verifies a table, and passes the first and last key of each group of verified rows to `onRows`.
 *
 * Damage to a page's header can hide rows without breaking any checksum. But a table is two B-trees, which both have every
 * key. So each tree is read in full, and each of its entries is searched in the other: what is hidden in one tree is found
 * through the other, and every search for an existing key has then been seen to succeed.
 *
 * Each pass ends at the entry that was the last when the pass began. Otherwise steady writes would keep it from ending.
 */
function* verifyTable(connection: Connection, table: TableName, onRows?: OnRows): Steps {
  // The passes take turns. Where the rows are in the order of their keys, as in a copy, they then share cached pages.
  let passes = [followIndex(connection, table, onRows), followRows(connection, table)];
  for (; passes.length > 0; yield) passes = passes.filter((pass) => !pass.next().done);
}

/** The pass from the index to the rows, which is how every read finds them. */
function* followIndex(connection: Connection, table: TableName, onRows?: OnRows): Steps {
  const reader = new TableReader(connection, table);
  const [highest] = reader.range({ start: '', end: undefined, limit: 1, reverse: true, keysOnly: true });
  for (let start = ''; highest !== undefined && start <= highest.key; yield) {
    const rows = reader.range({ start, end: undefined, limit: STEP_ROWS }, STEP_BYTES);
    const [first, last] = [rows[0], rows.at(-1)];
    if (first === undefined || last === undefined) break;
    onRows?.(first.key, last.key);
    start = `${last.key}\0`;
  }
}

/** The pass from the rows to the index. */
function* followRows(connection: Connection, table: TableName): Steps {
  // A damaged row number may be too large for the bindings, unless it is a REAL.
  const lookUp = connection.prepare<{ lastNumber: number | null; unindexed: number }>(`
    SELECT CAST(max(number) AS REAL) AS lastNumber,
      count(*) FILTER (WHERE number IS NOT (SELECT rowid FROM ${table} WHERE key = step.key)) AS unindexed
    FROM (SELECT rowid AS number, key FROM ${table} WHERE rowid > ? ORDER BY rowid LIMIT ${STEP_ROWS}) AS step`);
  const { highestNumber = 0 } =
    connection
      .prepare<{ highestNumber: number }>(
        `SELECT CAST(ifnull(max(rowid), 0) AS REAL) AS highestNumber FROM ${table}`,
      )
      .get() ?? {};
  for (let after = 0; after < highestNumber; yield) {
    const { lastNumber = null, unindexed = 0 } = lookUp.get(after) ?? {};
    if (lastNumber === null) break;
    if (unindexed > 0 || lastNumber <= after)
      throw new CorruptionError(`a row of table ${table} is missing from its index`);
    after = lastNumber;
  }
}
