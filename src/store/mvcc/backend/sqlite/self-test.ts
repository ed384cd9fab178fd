/*
 * `TableReader` relies on two things that SQLite does, but doesn't promise: `concat` and `group_concat` keep all bytes of a
 * blob, and `group_concat` keeps the order of its subquery. The npm package uses whichever SQLite its Node.js has. If that
 * behaved otherwise, every read would fail its checks, and each member would call its intact database damaged. So the reader
 * is first tried on a few rows in memory. docs/decisions/0002 has the cost of the documented way.
 */
import { isDeepStrictEqual } from 'node:util';
import { ConfetdError } from '../../../../lib/index.ts';
import { createTables } from './database.ts';
import { type Connection, openDatabase } from './driver.ts';
import { isCorruption } from './errors.ts';
import { decodeSlice, encodeBatch } from './row-format.ts';
import { TableReader } from './table-reader.ts';
import { TableWriter } from './table-writer.ts';

let hasPassed = false;

/** @throws `config` if this SQLite doesn't return the rows that were written. */
export function checkSqlite(): void {
  if (hasPassed) return;
  using connection = openDatabase(':memory:');
  hasPassed = readsCorrectly(connection);
  if (hasPassed) return;
  const { version } =
    connection.prepare<{ version: string }>('SELECT sqlite_version() AS version').get() ?? {};
  throw new ConfetdError(
    'config',
    `confetd can't use SQLite ${version} of Node.js ${process.version}, which joins binary rows differently; the database wasn't opened: use confetd's executable, or another version of Node.js`,
  );
}

function readsCorrectly(connection: Connection): boolean {
  // The rows have zero bytes and invalid UTF-8, and aren't written in the order of their keys.
  const value = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
  const keys = ['b\0b', '\xff', '\0a'];
  const table = 'latest';
  createTables(connection);
  const writer = new TableWriter(connection, table);
  for (const { bytes } of encodeBatch(keys.map((key) => ({ table, key, value }))))
    for (const write of decodeSlice(bytes)) writer.write(write);

  const reader = new TableReader(connection, table);
  const rows = keys.toSorted().map((key) => ({ key, value }));
  const all = { start: '', end: undefined, limit: keys.length };
  try {
    return isDeepStrictEqual(
      [reader.range(all), reader.range({ ...all, reverse: true }), reader.get('c'), reader.get('b\0b')],
      [rows, rows.toReversed(), undefined, value],
    );
  } catch (error) {
    if (isCorruption(error)) return false;
    throw error;
  }
}
