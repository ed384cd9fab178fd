// The database file: how it is opened, and which tables it has.
import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { systemCode } from '../../../../lib/index.ts';
import { TABLES } from '../backend.ts';
import { type Connection, openDatabase } from './driver.ts';
import { CorruptionError } from './errors.ts';

/**
 * While this file is in use, only SQLite may open it: closing any descriptor of a file releases all of the process's
 * locks on it (fcntl(2)). SQLite keeps its write-ahead log beside it, with the suffix `-wal`.
 */
export const DATABASE_FILE = 'state.db';

/** `rw` opens an existing file, and `rwc` creates a missing one. */
type Mode = 'rw' | 'rwc';

/** Opens the database in a directory. The first read fails with `BUSY` if another process has it open. */
export function connect(directory: string, mode: Mode): Connection {
  const connection = openDatabase(prepareUrl(directory, mode));
  // The first setting reports a damaged page earlier. The second keeps keys out of /tmp. With the third, a table that
  // somebody has added can't forbid a deletion in ours. None of them reads the file.
  connection.exec('PRAGMA cell_size_check = ON; PRAGMA temp_store = MEMORY; PRAGMA foreign_keys = OFF');
  return connection;
}

/**
 * Returns the URL with which SQLite opens the database in a directory. With `rwc`, creates a missing file first.
 *
 * With `unix-excl` (https://sqlite.org/vfs.html), this process locks all others out until its last connection closes, and
 * keeps the index of the write-ahead log in its own memory. That doesn't work for a read-only file, so readers too open the
 * file for writing.
 */
export function prepareUrl(directory: string, mode: Mode): string {
  const path = `${directory}/${DATABASE_FILE}`;
  if (mode === 'rwc') createPrivateFile(path);
  return `${pathToFileURL(path).href}?mode=rw&vfs=unix-excl`;
}

/** SQLite would let every account read a new file. Its write-ahead log inherits the mode. An existing file isn't opened. */
function createPrivateFile(path: string): void {
  try {
    writeFileSync(path, '', { flag: 'wx', mode: 0o600 });
  } catch (error) {
    if (systemCode(error) !== 'EEXIST') throw error;
  }
}

/** Discards the open transaction, if there is one. After some errors, SQLite has done that already. */
export function rollBack(connection: Connection): void {
  if (connection.isTransaction) connection.exec('ROLLBACK');
}

/**
 * The statements that create the tables. `prefix` is the name of a database and a dot; SQLite records the
 * statements without it.
 *
 * Each table of the backend is two B-trees: the rows in the order of their insertion, and the index of their keys. One
 * tree (WITHOUT ROWID) would be smaller, but a search in it reads every large value that it passes. Keys are blobs,
 * because text ends at a zero byte. Table `history` has one row, with the size of the history tables.
 */
function schema(prefix: string): string[] {
  return [
    `CREATE TABLE ${prefix}history (bytes INTEGER)`,
    ...TABLES.map((table) => `CREATE TABLE ${prefix}${table} (key BLOB UNIQUE, header BLOB, value BLOB)`),
  ];
}

/** Creates the tables in an empty database of a connection. Must be called in a transaction. */
export function createTables(connection: Connection, name = 'main'): void {
  for (const statement of schema(`${name}.`)) connection.exec(statement);
  connection.exec(`INSERT INTO ${name}.history (bytes) VALUES (0)`);
}

/** The statements with which the tables were created; none in a new database. */
export function readSchema(connection: Connection): string[] {
  return connection
    .prepare<{ sql: string }>('SELECT sql FROM sqlite_schema WHERE sql NOT NULL ORDER BY rowid')
    .all()
    .map(({ sql }) => sql);
}

/**
 * Checks that the database has the tables that {@link createTables} creates. An operator may have added objects, such as the
 * statistics of `ANALYZE`. Only a trigger or a unique index on one of our tables can change what a batch writes.
 * @throws {@link CorruptionError}
 */
export function checkSchema(connection: Connection): void {
  const found = readSchema(connection);
  if (!schema('').every((statement) => found.includes(statement)))
    throw new CorruptionError('its list of tables is wrong');
  const added = connection
    .prepare<{ object: string }>(`
      SELECT upper(type) || ' ' || name AS object FROM sqlite_schema
      WHERE (type = 'trigger' OR sql LIKE 'CREATE UNIQUE INDEX %')
        AND tbl_name COLLATE NOCASE IN ('history', '${TABLES.join("', '")}')`)
    .get();
  if (added !== undefined)
    throw new CorruptionError(
      `an added object could change its rows: first try \`DROP ${added.object}\` in sqlite3`,
    );
}
