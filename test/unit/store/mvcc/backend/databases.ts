import { closeSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { MessageChannel, type Worker } from 'node:worker_threads';
import { onTestFinished } from 'vitest';
import type { RowRange, Write } from '../../../../../src/store/mvcc/backend/backend.ts';
import { SqliteBackend } from '../../../../../src/store/mvcc/backend/sqlite/sqlite-backend.ts';
import { SqliteWriter } from '../../../../../src/store/mvcc/backend/sqlite/writer.ts';
import { serveWriter } from '../../../../../src/store/mvcc/backend/sqlite/writer-thread.ts';
import { createTempDir, removeTempDir, type SqliteOptions, sqliteOptions } from '../backends.ts';

export const PAGE_BYTES = 4_096;
export const ALL: RowRange = { start: '', end: undefined, limit: 100_000 };
/** Enough for a database that isn't verified before it is used. */
export const BALLAST: Write = { table: 'users', key: 'ballast', value: Buffer.alloc(5_000_000) };

export const keyOf = (row: number) => `/key/${String(row).padStart(4, '0')}`;

/** Rows whose keys have even numbers, so that there is an absent key between any two. */
export const rowsOf = (count: number, valueBytes: number): Write[] =>
  Array.from({ length: count }, (_, row) => ({
    table: 'latest',
    key: keyOf(2 * row),
    value: Buffer.alloc(valueBytes, `value ${row};`),
  }));

/**
 * A `startThread` that runs the writer in the test's own thread. That is much faster for hundreds of starts, and each
 * step of a verification or a copy then takes one iteration of the test's event loop.
 */
export function inThisThread(directory: string): Worker {
  const { port1, port2 } = new MessageChannel();
  serveWriter(port2, new SqliteWriter(directory));
  return Object.assign(port1, { terminate: async () => port1.close() }) as unknown as Worker;
}

/** A directory that is removed after the test. */
export async function temporaryDirectory(): Promise<string> {
  const tempDir = await createTempDir();
  onTestFinished(() => removeTempDir(tempDir));
  return tempDir.directory;
}

/** Opens a database, which is closed after the test at the latest. */
export async function openDatabase(
  directory: string,
  options?: Partial<SqliteOptions>,
): Promise<SqliteBackend> {
  const backend = await SqliteBackend.open(sqliteOptions(directory, options));
  onTestFinished(() => backend.close());
  return backend;
}

/** Creates a database with these batches, and closes it. `bytes` is the content of its file. */
export async function createDatabase(...batches: readonly (readonly Write[])[]) {
  const root = await temporaryDirectory();
  const directory = join(root, 'db');
  const path = join(directory, 'state.db');
  const open = (options?: Partial<SqliteOptions>) => openDatabase(directory, options);
  const backend = await open({ startThread: inThisThread });
  for (const batch of batches) await backend.write(batch);
  await backend.close();
  const bytes = readFileSync(path);
  /** An open database meets the change in pages that it hasn't cached. A second, equal call undoes the change. */
  const flip = (at: number, bit = 0) => {
    bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << bit), at);
    const fd = openSync(path, 'r+');
    writeSync(fd, bytes, at, 1, at);
    closeSync(fd);
  };
  return { root, directory, path, bytes, open, flip };
}

export async function* inChunks(bytes: Buffer, size = 100_000): AsyncGenerator<Buffer> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}
