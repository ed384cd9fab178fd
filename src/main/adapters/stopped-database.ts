// Turns the database of a stopped member into a snapshot. SQLite never opens the original, because even a reader may
// create files beside it, or apply its `-wal`.
import { open, realpath, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isWriteLocked, openSourceFile, type SourceFile } from '../../lib/fs/index.ts';
import { ConfetdError, codeOf } from '../../lib/index.ts';
import { type Disk, writeFile } from '../../lib/io/index.ts';
import { CLUSTER_VERSION, checkFormat, readCurrent } from '../../store/index.ts';
import { type Backend, DATABASE_FILE, readApplied, undoUnfinishedDeletion } from '../../store/mvcc/index.ts';
import { exportState, fileError } from '../../store/snapshot/index.ts';
import { sqliteStateDeps } from './sqlite-state.ts';

/** The first bytes of a database (https://sqlite.org/fileformat.html). */
const SQLITE_MAGIC = Buffer.from('SQLite format 3\0');
const READ_BYTES = 256 * 1024;

/** The open files of a database, which stay readable when the process gives up its privileges. */
export interface StoppedDatabase {
  readonly path: string;
  readonly file: SourceFile;
  readonly wal: SourceFile | undefined;
  close(): Promise<void>;
}

/**
 * Returns the path of the database that `path` names: the file itself, its directory, a data directory, or a
 * directory `member`. Returns undefined for any other file, which may be a snapshot.
 *
 * @throws `not_found` for a directory without a database, and `data_dir` if the database has another format.
 */
export async function findDatabase(disk: Disk, path: string): Promise<string | undefined> {
  const stats = await stat(path).catch(() => undefined);
  const isDirectory = stats?.isDirectory() === true;
  if (!isDirectory && !(stats?.isFile() && (await isSqlite(path).catch(() => false)))) return undefined;
  const database = isDirectory ? await currentDatabase(disk, path) : path;
  const snap = dirname(dirname(await realpath(database)));
  // Without this file, the verification refuses another format.
  if (await disk.exists(`${snap}/FORMAT`)) await checkFormat(disk, snap);
  return database;
}

async function isSqlite(path: string): Promise<boolean> {
  const file = await open(path);
  const { buffer } = await file.read(Buffer.alloc(SQLITE_MAGIC.length)).finally(() => file.close());
  return buffer.equals(SQLITE_MAGIC);
}

async function currentDatabase(disk: Disk, directory: string): Promise<string> {
  for (const snap of [`${directory}/member/snap`, `${directory}/snap`, directory]) {
    const path = `${snap}/${await readCurrent(snap, disk)}/${DATABASE_FILE}`;
    if (await disk.exists(path)) return path;
  }
  if (await disk.exists(`${directory}/${DATABASE_FILE}`)) return `${directory}/${DATABASE_FILE}`;
  throw new ConfetdError(
    'not_found',
    `${directory} is a directory without a current database of confetd: name a snapshot, a file ${DATABASE_FILE}, or etcd's file member/snap/db`,
  );
}

/** Opens a result of {@link findDatabase}. The message of an error names the database. */
export async function openDatabase(disk: Disk, path: string): Promise<StoppedDatabase> {
  let opened: SourceFile | undefined;
  try {
    const file = openSourceFile(path);
    opened = file;
    const walPath = `${await realpath(path)}-wal`;
    const wal = (await disk.exists(walPath)) ? openSourceFile(walPath) : undefined;
    return { path, file, wal, close: () => file.close().finally(() => wal?.close()) };
  } catch (error) {
    await opened?.close();
    throw fileError(path, error);
  }
}

/**
 * Verifies a copy of a database, and returns the path of a snapshot of it, which has no SHA-256. All files are written
 * in `scratch`, a new directory that the caller removes.
 *
 * @throws `data_dir_in_use`, `data_loss` or `disk`; the message names the database.
 */
export async function convertDatabase(
  disk: Disk,
  database: StoppedDatabase,
  scratch: string,
): Promise<string> {
  const [copy, snapshot] = [`${scratch}/db`, `${scratch}/snapshot.db`];
  try {
    const state = await openCopy(disk, database, copy);
    try {
      if (readApplied(state).index === 0)
        throw new ConfetdError('data_loss', 'nothing was ever saved in it: restore a snapshot instead');
      await undoUnfinishedDeletion(state);
      const file = await disk.open(snapshot, 'create');
      await exportState({
        state,
        file,
        openScratch: () => disk.open(`${scratch}/sort`, 'create'),
        clusterVersion: CLUSTER_VERSION,
        origin: undefined,
        check: () => {},
      }).finally(() => file.close());
    } finally {
      await state.close();
    }
    await disk.remove(copy);
    return snapshot;
  } catch (error) {
    throw fileError(database.path, error);
  }
}

async function openCopy(disk: Disk, { file, wal }: StoppedDatabase, copy: string): Promise<Backend> {
  const rejectIfInUse = () => {
    if (!isWriteLocked(file.descriptor)) return;
    throw new ConfetdError(
      'data_dir_in_use',
      'it is in use by another process: stop that, or back up the running member with `confetctl snapshot save FILE`',
    );
  };
  async function* read(source: SourceFile): AsyncGenerator<Buffer> {
    rejectIfInUse();
    const size = await source.size();
    for (let at = 0; at < size; at += READ_BYTES) yield await source.read(at, READ_BYTES);
    // The member may have been started in the meantime.
    rejectIfInUse();
  }
  await disk.makeDirectory(copy);
  if (wal !== undefined) await writeFile(disk, `${copy}/${DATABASE_FILE}-wal`, read(wal));
  try {
    return await sqliteStateDeps(disk).importBackend(copy, read(file));
  } catch (cause) {
    if (codeOf(cause) !== 'data_loss') throw cause;
    throw new ConfetdError(
      'data_loss',
      "it is damaged, lacks its -wal file, was copied from a running member, or wasn't written by this version of confetd: restore a snapshot, or another member's database",
      { cause },
    );
  }
}
