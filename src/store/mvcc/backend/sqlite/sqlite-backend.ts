/*
 * The backend on disk: one SQLite database in WAL mode, which two threads use.
 *
 *   the member's thread                         the writing thread
 *   SqliteBackend ── slices of a batch ───────► SqliteWriter ── commits, syncs, checkpoints ──┐
 *        │        ── "verify", "copy" ────────►      └── scan.ts, in steps between batches ───┤
 *        └── SqliteReader ── reads ──────────────────────────────────────────────────► state.db
 *
 * The member's thread only reads, on a read-only connection. In WAL mode a reader waits neither for a writer nor for a
 * sync (https://sqlite.org/wal.html), so heartbeats and reads go on while the disk is slow, or hangs.
 *
 * The writing thread does all that can block. A batch reaches it in slices, and is one transaction, which SQLite syncs at
 * the commit. The thread lives as long as the backend: starting one for each batch would be slow, and would fail when the
 * process has run out of descriptors.
 *
 * docs/decisions/0002 has the reasons for SQLite, and 0021 those for the checks against damage.
 */
import type { Worker } from 'node:worker_threads';
import { type ByteString, ConfetdError, messageOf } from '../../../../lib/index.ts';
import { type Disk, fileSize, writeFile } from '../../../../lib/io/index.ts';
import {
  type Backend,
  type BackendCopy,
  BackendFullError,
  DamagedStateError,
  type Row,
  type RowRange,
  type StateSize,
  stateClosedError,
  type TableName,
  type Write,
} from '../backend.ts';
import { removeDatabase } from '../remove-database.ts';
import { DATABASE_FILE } from './database.ts';
import { failureError, isCorruption, OUT_OF_SPACE, openError, ResultCode, resultCode } from './errors.ts';
import { SqliteReader } from './reader.ts';
import { encodeBatch } from './row-format.ts';
import { checkSqlite } from './self-test.ts';
import { WriterThread } from './writer-thread.ts';

/** A database up to this size is verified before it is used, which takes tens of milliseconds. */
const SMALL_DATABASE_BYTES = 4 * 1024 * 1024;
/** An empty file that says that damage was found. It makes the next start verify the database before using it. */
const DAMAGE_MARKER = 'damaged';
/** Delay between the end of a transfer and the removal of its copy, while the receiver catches up with the log. */
const REMOVAL_DELAY_MS = 3_000;
/** Pause between the steps of removing a copy: 45 steps without a pause delayed the log's syncs by 20 ms and more. */
const REMOVAL_PAUSE_MS = 40;

export interface SqliteOptions {
  /** Directory of the database; created if missing. */
  readonly directory: string;
  readonly disk: Disk;
  /** Starts a thread that calls `serveWriter` with a `SqliteWriter` for this directory. */
  readonly startThread: (directory: string) => Worker;
  /**
   * Called once if the open database turns out to be damaged or unreadable, or its writing thread dies. With this
   * callback, a large database is verified in the background.
   */
  readonly onFailure?: ((error: ConfetdError) => void) | undefined;
  /** Whether {@link SqliteBackend.import} has just verified this database. `open` then doesn't verify it again. */
  readonly isVerified?: boolean | undefined;
  /** Aborts verifications, copies and imports, so that they don't delay a shutdown. Reads and batches go on. */
  readonly signal?: AbortSignal | undefined;
}

export class SqliteBackend implements Backend {
  readonly #options: SqliteOptions;
  readonly #writer: WriterThread;
  /** Undefined until the writing thread has opened the database, and again once {@link close} was called. */
  #reader: SqliteReader | undefined;
  /** Why nothing more may be written or copied. */
  #failure: unknown;
  /** Settles when the work is done that {@link close} waits for: verifications, copies, and writing the marker. */
  #background: Promise<unknown> = Promise.resolve();
  #areScansAborted = false;
  #isWriting = false;
  #refresh: NodeJS.Immediate | undefined;
  #lastCopy = 0;
  #closing: Promise<void> | undefined;

  private constructor(options: SqliteOptions) {
    this.#options = options;
    this.#writer = new WriterThread(options.startThread(options.directory), (error) => {
      // While the database is opened or closed, the call in progress gets the error.
      if (this.#reader !== undefined) this.#fail(error);
    });
    options.signal?.addEventListener('abort', this.#abortScans);
  }

  /**
   * Opens the database in a directory, or creates it.
   * @throws {@link DamagedStateError}, `data_dir` if it can't be opened, and `unavailable` if another process has it open
   * or the signal aborts.
   */
  static open(options: SqliteOptions): Promise<SqliteBackend> {
    return SqliteBackend.#open(options, 'own');
  }

  /**
   * Writes a {@link copy} into a new directory, verifies it and opens it. Syncs the file and the directory; making the
   * directory's own name durable is up to the caller. Keeps only one chunk in memory.
   * @throws `data_loss` if the data isn't a valid copy. After any error, the caller removes the directory.
   */
  static async import(chunks: AsyncIterable<Buffer>, options: SqliteOptions): Promise<SqliteBackend> {
    const { disk, directory, signal } = options;
    await disk.makeDirectory(directory);
    await writeFile(disk, `${directory}/${DATABASE_FILE}`, receive(chunks, signal));
    await disk.syncDirectory(directory);
    try {
      return await SqliteBackend.#open(options, 'received');
    } catch (cause) {
      if (!(cause instanceof DamagedStateError)) throw cause;
      throw new ConfetdError('data_loss', 'the snapshot is damaged or truncated; send it again', { cause });
    }
  }

  /** Removes the database in a directory, which must be closed. A missing one is not an error. */
  static remove(directory: string, disk: Disk): Promise<void> {
    return removeDatabase(disk, directory, DATABASE_FILE);
  }

  static async #open(options: SqliteOptions, origin: 'own' | 'received'): Promise<SqliteBackend> {
    const { disk, directory, onFailure, isVerified = false } = options;
    const marker = `${directory}/${DAMAGE_MARKER}`;
    let backend: SqliteBackend | undefined;
    let reader: SqliteReader | undefined;
    try {
      await disk.makeDirectory(directory);
      backend = new SqliteBackend(options);
      checkSqlite();
      await backend.#writer.call('open', origin === 'own');
      reader = new SqliteReader(directory);
      const wasDamaged = await disk.exists(marker);
      const verifiesFirst =
        wasDamaged || origin === 'received' || (!isVerified && reader.size().total <= SMALL_DATABASE_BYTES);
      if (verifiesFirst) await backend.#scan('verify');
      if (wasDamaged) await disk.remove(marker);
      backend.#reader = reader;
      if (!verifiesFirst && !isVerified && onFailure !== undefined) backend.#verifyInBackground();
      return backend;
    } catch (error) {
      reader?.close();
      await backend?.close();
      throw openError(directory, error);
    }
  }

  get(table: TableName, key: ByteString): Buffer | undefined {
    return this.#read((reader) => reader.get(table, key));
  }

  range(table: TableName, range: RowRange): Row[] {
    return this.#read((reader) => reader.range(table, range));
  }

  regionOf(table: TableName, key: ByteString): number {
    return this.#read((reader) => reader.regionOf(table, key));
  }

  size(): StateSize {
    return this.#read((reader) => reader.size());
  }

  async write(writes: Iterable<Write>): Promise<void> {
    this.#assertUsable();
    this.#isWriting = true;
    this.#refreshSoon();
    try {
      for (const slice of encodeBatch(writes))
        await this.#writer.call('write', slice, [slice.bytes.buffer as ArrayBuffer]);
      this.#reader?.refresh();
    } catch (cause) {
      if (resultCode(cause) === ResultCode.FULL)
        throw new BackendFullError(`${OUT_OF_SPACE}: ${this.#options.directory}`, { cause });
      if (isCorruption(cause)) throw this.#fail(cause);
      this.#failure ??= cause;
      throw this.#failure;
    } finally {
      this.#isWriting = false;
    }
  }

  async copy(): Promise<BackendCopy> {
    this.#assertUsable();
    const { disk, directory } = this.#options;
    const target = `${directory}.copy-${++this.#lastCopy}`;
    await SqliteBackend.remove(target, disk);
    try {
      await disk.makeDirectory(target);
      await this.#scan('copy', target);
      return await openCopy(disk, target);
    } catch (cause) {
      const error = isCorruption(cause) ? this.#fail(cause) : copyError(target, this.#failure ?? cause);
      await SqliteBackend.remove(target, disk);
      throw error;
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    // The last connection to close makes a checkpoint, which is work for the writing thread.
    this.#reader?.close();
    this.#reader = undefined;
    this.#options.signal?.removeEventListener('abort', this.#abortScans);
    this.#abortScans();
    if (this.#isWriting) {
      // The caller has given up a write that hangs, and the thread would answer nothing else.
      this.#writer.abandon();
    } else {
      await this.#background;
      await this.#writer.stop();
    }
  }

  #read<Result>(read: (reader: SqliteReader) => Result): Result {
    if (this.#reader === undefined) throw stateClosedError();
    if (this.#isWriting) this.#refreshSoon();
    try {
      return read(this.#reader);
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /**
   * A batch may end with a checkpoint, which has to wait for the reader's transaction. So while a batch is written, that
   * transaction lasts only for an iteration of the event loop. Between batches it stays open, since nothing changes.
   */
  #refreshSoon(): void {
    if (this.#refresh !== undefined) return;
    this.#refresh = setImmediate(() => {
      this.#refresh = undefined;
      this.#reader?.refresh();
    });
  }

  #assertUsable(): void {
    if (this.#reader === undefined) throw stateClosedError();
    if (this.#failure !== undefined) throw this.#failure;
  }

  #verifyInBackground(): void {
    this.#scan('verify').catch((error) => {
      if (!this.#areScansAborted) this.#fail(error);
    });
  }

  /** Has the writing thread verify or copy the database. Rejects with {@link stateClosedError} if that is aborted. */
  async #scan(job: 'verify' | 'copy', target?: string): Promise<void> {
    if (this.#options.signal?.aborted) this.#abortScans();
    if (this.#areScansAborted) throw stateClosedError();
    const done = this.#writer.call(job, target);
    this.#waitAtClose(done);
    try {
      await done;
    } catch (error) {
      throw this.#areScansAborted ? stateClosedError() : error;
    }
  }

  readonly #abortScans = (): void => {
    this.#areScansAborted = true;
    // A thread that has died has no scans.
    this.#writer.call('abortScans').catch(() => {});
  };

  #waitAtClose(work: Promise<unknown>): void {
    this.#background = Promise.allSettled([this.#background, work]).then(() => {});
  }

  /** Records that the database can't be used any more, tells the member once, and returns the error to throw. */
  #fail(cause: unknown): ConfetdError {
    if (this.#failure instanceof ConfetdError) return this.#failure;
    const { disk, directory, onFailure } = this.#options;
    const error = failureError(directory, cause);
    this.#failure = error;
    // If the marker can't be written, the next start finds the damage in the background instead.
    if (error instanceof DamagedStateError)
      this.#waitAtClose(disk.open(`${directory}/${DAMAGE_MARKER}`, 'create').then((file) => file.close()));
    onFailure?.(error);
    return error;
  }
}

/** Passes on the chunks of a received database, until the signal aborts. */
async function* receive(
  chunks: AsyncIterable<Buffer>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    if (signal?.aborted) throw stateClosedError();
    yield chunk;
  }
}

async function openCopy(disk: Disk, directory: string): Promise<BackendCopy> {
  const path = `${directory}/${DATABASE_FILE}`;
  return {
    bytes: await fileSize(disk, path),
    directory,
    chunks: () => disk.stream(path),
    close: async (pause) => {
      await pause?.(REMOVAL_DELAY_MS);
      await removeDatabase(disk, directory, DATABASE_FILE, () => pause?.(REMOVAL_PAUSE_MS));
    },
  };
}

function copyError(target: string, cause: unknown): ConfetdError {
  if (cause instanceof ConfetdError) return cause;
  return new ConfetdError(
    'disk',
    `can't copy the state to ${target}: ${messageOf(cause)}; a copy needs about as much disk space as the state`,
    { cause: resultCode(cause) === ResultCode.FULL ? new BackendFullError(OUT_OF_SPACE, { cause }) : cause },
  );
}
