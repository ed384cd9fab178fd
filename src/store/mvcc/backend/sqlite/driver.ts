// The binding of SQLite, with types for the columns of a result.
import { createRequire } from 'node:module';

/** The part of `DatabaseSync` of node:sqlite that confetd uses. */
export interface Connection {
  readonly isTransaction: boolean;
  exec(sql: string): void;
  prepare<Columns = never>(sql: string): Statement<Columns>;
  /** Discards the open transaction, and releases the files at once, even if statements are still in use. */
  close(): void;
  [Symbol.dispose](): void;
}

/** A compiled statement, whose result has these named columns. */
export interface Statement<Columns = never> {
  get(...parameters: readonly Parameter[]): Columns | undefined;
  all(...parameters: readonly Parameter[]): Columns[];
  run(...parameters: readonly Parameter[]): { readonly changes: number };
}

type Parameter = Uint8Array | number | string;

/** Opens the database at a path or a `file:` URL, or with `:memory:` an empty one in memory. */
export function openDatabase(location: string): Connection {
  // Loaded only now: a daemon without a store doesn't need it.
  const { DatabaseSync } = createRequire(import.meta.filename)('node:sqlite');
  return new DatabaseSync(location);
}
