// The database file: how it is opened, and which tables it has.
import { pathToFileURL } from 'node:url';
import { TABLES } from '../backend.js';
import { type Connection, connectToMemory } from './driver.js';
import { CorruptionError } from './errors.js';

/**
 * While this file is in use, only SQLite may open it: closing any descriptor of a file releases all of the process's
 * locks on it (fcntl(2)). SQLite keeps its write-ahead log and that log's index beside it, with the suffixes `-wal` and
 * `-shm`.
 */
export const DATABASE_FILE = 'state.db';

/** `ro` only reads, and `rwc` reads, writes and creates a missing file (https://sqlite.org/uri.html). */
type Mode = 'ro' | 'rwc';

/**
 * Opens the database in a directory, under the name `state`. The connection must end with {@link disconnect}.
 *
 * The file is attached to a connection instead of being its main database, because DETACH closes a file at once. With
 * @photostructure/sqlite 1.2.1, `close()` leaves the main database open until the garbage collector has freed the last
 * statement, and a replaced database would keep its descriptors and its disk space for that long.
 */
export function connect(directory: string, mode: Mode): Connection {
  const connection = connectToMemory();
  try {
    // The first setting reports a damaged page earlier. The second keeps keys out of /tmp.
    connection.exec('PRAGMA cell_size_check = ON; PRAGMA temp_store = MEMORY');
    attach(connection, 'state', directory, mode);
    return connection;
  } catch (error) {
    connection.close();
    throw error;
  }
}

/** Adds the database in a directory to a connection. */
export function attach(connection: Connection, name: string, directory: string, mode: Mode): void {
  connection
    .prepare(`ATTACH ? AS ${name}`)
    .run(`${pathToFileURL(`${directory}/${DATABASE_FILE}`).href}?mode=${mode}`);
}

/** Discards the open transaction, if there is one. After some errors, SQLite has done that already. */
export function rollBack(connection: Connection): void {
  if (connection.isTransaction) connection.exec('ROLLBACK');
}

/** Discards the open transaction, and closes the connection and its files. */
export function disconnect(connection: Connection, attached: readonly string[] = ['state']): void {
  try {
    rollBack(connection);
    for (const name of attached) connection.exec(`DETACH ${name}`);
  } finally {
    connection.close();
  }
}

/**
 * The statements that create the tables. `prefix` is the name of an attached database and a dot; SQLite records the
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

/** Creates the tables in an empty attached database. Must be called in a transaction. */
export function createTables(connection: Connection, name: string): void {
  for (const statement of schema(`${name}.`)) connection.exec(statement);
  connection.exec(`INSERT INTO ${name}.history (bytes) VALUES (0)`);
}

/** The statements with which the tables of `state` were created; none in a new database. */
export function readSchema(connection: Connection): string[] {
  return connection
    .prepare<{ sql: string }>('SELECT sql FROM state.sqlite_schema WHERE sql NOT NULL ORDER BY rowid')
    .all()
    .map(({ sql }) => sql);
}

/** @throws {@link CorruptionError} unless `state` has exactly the tables that {@link createTables} creates. */
export function checkSchema(connection: Connection): void {
  if (readSchema(connection).join() !== schema('').join())
    throw new CorruptionError('its list of tables is wrong');
}
