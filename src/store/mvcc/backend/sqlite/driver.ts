// Chooses the binding of SQLite. Node.js has one built in, but its older versions lack it, or warn that it is
// experimental. Those get the package @photostructure/sqlite, which has the same API.
import { createRequire } from 'node:module';

/** The part of `DatabaseSync` of node:sqlite that confetd uses. */
export interface Connection {
  readonly isTransaction: boolean;
  exec(sql: string): void;
  prepare<Columns = never>(sql: string): Statement<Columns>;
  close(): void;
}

/** A compiled statement, whose result has these named columns. */
export interface Statement<Columns = never> {
  get(...parameters: readonly Parameter[]): Columns | undefined;
  all(...parameters: readonly Parameter[]): Columns[];
  run(...parameters: readonly Parameter[]): { readonly changes: number };
}

type Parameter = Uint8Array | number | string;

/** Whether this version of Node.js, such as "24.15.0", has a node:sqlite that prints no warning. */
function hasQuietSqlite(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > 25 || (major === 25 && minor >= 7) || (major === 24 && minor >= 15);
}

/** Opens a connection to an empty database in memory. */
export function connectToMemory(): Connection {
  const name = hasQuietSqlite(process.versions.node) ? 'node:sqlite' : '@photostructure/sqlite';
  const { DatabaseSync } = createRequire(import.meta.filename)(name);
  return new DatabaseSync(':memory:');
}
