import { statfs } from 'node:fs/promises';
import { setImmediate, setTimeout } from 'node:timers/promises';
import type { Database, RootDatabase, RootDatabaseOptionsWithPath } from 'lmdb';
import { type ByteString, ConfetdError, messageOf } from '../../../lib/index.js';
import { type Disk, writeFile } from '../../../lib/io/index.js';
import { openCloseOnExec } from '../../../lib/linux/index.js';
import {
  type Backend,
  type BackendCopy,
  BackendFullError,
  DamagedStateError,
  HISTORY_TABLES,
  type Row,
  type RowRange,
  type StateSize,
  stateClosedError,
  TABLES,
  type TableName,
  type Write,
} from './backend.js';
import { allocateLockFile, checkFileLength, DATA_FILE, removeDatabase } from './lmdb-directory.js';
import { diskFullMessage, isDiskFullError, openError } from './lmdb-errors.js';
import { CopyValidator } from './lmdb-file.js';
import { Integrity, type IntegrityOptions } from './lmdb-integrity.js';
import {
  closeAfterFailedWrite,
  loadLmdb,
  openTable,
  QueueMemory,
  readStats,
  type Table,
  UNDECLARED_OPTIONS,
  unwrapCommitError,
  ValueSlabs,
  WriterGate,
} from './lmdb-internals.js';
import { TableReader } from './lmdb-rows.js';
import { CHECKSUM_BYTES, writeStoredValue } from './row-codec.js';

const GIBIBYTE = 2 ** 30;
/** Nothing is written with less free space, because LMDB notices a full disk only in the middle of a batch. */
const MIN_FREE_BYTES = 4 * 1024 * 1024;

/** A batch with fewer rows than this is passed to lmdb at once, which takes about two milliseconds. */
const FIRST_SLICE_WRITES = 2_500;
/** Rows per event loop iteration for the rest of a longer batch. Above 1,000, lmdb may block its caller. */
const SLICE_WRITES = 500;
/** Interval at which the promises of the completed writes of a long batch are resolved. */
const SETTLE_INTERVAL_MS = 1;
/** Delay between the end of a transfer and the removal of its copy, while the receiver catches up with the log. */
const REMOVAL_DELAY_MS = 3_000;
/** Pause between the steps of removing a copy: 45 steps without a pause delayed the log's syncs by 20 ms and more. */
const REMOVAL_PAUSE_MS = 40;

export interface LmdbOptions extends IntegrityOptions {
  /** Directory of the database; created if missing. */
  readonly directory: string;
  /** The member's quota in bytes; the reserved address space is four times as large, and at least 16 GiB. */
  readonly quotaBytes: number;
  /** The disk on which copies are read and removed. */
  readonly disk: Disk;
}

/** The backend on LMDB. Its options were chosen by simulating power losses: see docs/decisions/0002. */
export class LmdbBackend implements Backend {
  readonly #root: RootDatabase<Buffer, Buffer>;
  readonly #tables: Readonly<Record<TableName, Table>>;
  /** The same tables, for writes. */
  readonly #writers: Readonly<Record<TableName, Table>>;
  readonly #readers: Readonly<Record<TableName, TableReader>>;
  readonly #slabs = new ValueSlabs();
  readonly #queueMemory = new QueueMemory();
  readonly #options: LmdbOptions;
  readonly #gate: WriterGate;
  readonly #integrity: Integrity;
  #copies = 0;
  /** Settles when no copy is in progress. */
  #backups: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | undefined;
  /** The state of the last write; `unsynced` means that it is visible but its sync failed. */
  #state: 'ok' | 'writing' | 'failed' | 'unsynced' = 'ok';

  private constructor(root: RootDatabase<Buffer, Buffer>, integrity: Integrity, options: LmdbOptions) {
    this.#root = root;
    this.#integrity = integrity;
    this.#options = options;
    this.#gate = new WriterGate(root);
    this.#tables = perTable((name) => openTable(root, name));
    this.#writers = perTable((name) => this.#queueMemory.writer(this.#tables[name]));
    this.#readers = perTable((name) => new TableReader(name, this.#tables[name]));
  }

  /** @throws `data_dir` if LMDB can't open or create the database, and `config` for an untested version of lmdb. */
  static async open(options: LmdbOptions): Promise<LmdbBackend> {
    const lmdb = await loadLmdb();
    try {
      await allocateLockFile(options.disk, options.directory);
      await checkFileLength(options.disk, options.directory, DATA_FILE);
      // LMDB opens its data file without O_CLOEXEC.
      const root = openCloseOnExec(() => lmdb.open<Buffer, Buffer>(openOptions(options)));
      const integrity = new Integrity(options);
      try {
        await integrity.open(() => root.useReadTransaction());
        return new LmdbBackend(root, integrity, options);
      } catch (error) {
        await integrity.close();
        await root.close();
        throw error;
      }
    } catch (error) {
      throw error instanceof ConfetdError ? error : openError(options.directory, error);
    }
  }

  get(table: TableName, key: ByteString): Buffer | undefined {
    this.#assertOpen();
    const reader = this.#readers[table];
    if (table === 'latest' && this.#integrity.isAbsent(reader.checksumOf(key))) return undefined;
    try {
      return reader.get(key);
    } catch (error) {
      // LMDB reads from mapped memory, so whatever makes a read fail is in the file.
      throw this.#integrity.report(error);
    }
  }

  range(table: TableName, range: RowRange): Row[] {
    this.#assertOpen();
    try {
      return this.#readers[table].range(range);
    } catch (error) {
      throw this.#integrity.report(error);
    }
  }

  async write(writes: Iterable<Write>): Promise<void> {
    const { directory } = this.#options;
    this.#integrity.assertIntact();
    const { bavail, bsize } = await statfs(directory);
    if (bavail * bsize < MIN_FREE_BYTES) throw new BackendFullError(`No space left on device: ${directory}`);
    const source = writes[Symbol.iterator]();
    const before = this.#lastTransaction();
    const first = take(source, FIRST_SLICE_WRITES);
    if (first.length === 0) return;
    const isLong = first.length === FIRST_SLICE_WRITES;
    if (isLong) this.#gate.close();
    const committed = [this.#queue(first)];
    this.#state = 'writing';
    if (isLong) await this.#queueRemainder(source, committed);
    try {
      const written = Promise.all([...committed, this.#root.flushed]);
      // Not awaited, because that would delay the handling of a failed write.
      if (isLong) void this.#settleUntil(written);
      await written;
    } catch (error) {
      const cause = await unwrapCommitError(error);
      // The batch is visible to readers but wasn't synced: its pages may be lost, and that can't be repaired.
      const visible = this.#lastTransaction() !== before;
      this.#state = visible ? 'unsynced' : 'failed';
      throw !visible && isDiskFullError(cause)
        ? new BackendFullError(diskFullMessage(cause), { cause })
        : cause;
    } finally {
      this.#queueMemory.release();
    }
    this.#state = 'ok';
    this.#root.resetReadTxn();
  }

  #queue(writes: readonly Write[]): Promise<boolean> {
    // An exception in this callback would commit the writes before it, which is why they are collected in an array
    // first.
    let last: Promise<boolean> | undefined;
    return this.#root.batch(() => {
      for (const { table, key, value } of writes) {
        const writer = this.#writers[table];
        const written =
          value === undefined ? writer.remove(key) : writer.put(key, this.#encode(table, key, value));
        // On a full disk each of these promises rejects. The batch reports the error once; without a handler the other
        // rejections would crash the process.
        if (written !== last) written.catch(() => {});
        last = written;
      }
    });
  }

  #encode(table: TableName, key: ByteString, value: Buffer): Buffer {
    const slab = this.#slabs.reserve(value.length + CHECKSUM_BYTES);
    const ofKey = this.#readers[table].checksumOf(key);
    if (table === 'latest') this.#integrity.addKey(ofKey);
    writeStoredValue(slab, slab.start, ofKey, value);
    return slab;
  }

  /**
   * Queues the rest of a long batch in time slices, in the same transaction: see {@link WriterGate}. If reading the
   * batch fails, the writing thread is never started, nothing is written, and the batch never resolves.
   */
  async #queueRemainder(source: Iterator<Write>, committed: Promise<boolean>[]): Promise<void> {
    for (;;) {
      await setImmediate();
      const more = take(source, SLICE_WRITES);
      if (more.length === 0) break;
      const slice = this.#queue(more);
      if (slice !== committed.at(-1)) committed.push(slice);
    }
    this.#gate.open();
  }

  async #settleUntil(written: Promise<unknown>): Promise<void> {
    let isDone = false;
    const onDone = () => {
      isDone = true;
    };
    written.then(onDone, onDone);
    while (!isDone) {
      await setTimeout(SETTLE_INTERVAL_MS);
      if (!isDone) this.#gate.settleCompleted();
    }
  }

  /** The last transaction visible to readers; undefined if LMDB reports that it can't continue. */
  #lastTransaction(): number | undefined {
    try {
      this.#root.resetReadTxn();
      return readStats(this.#root).lastTxnId;
    } catch {
      return undefined;
    }
  }

  size(): StateSize {
    this.#assertOpen();
    const { lastPageNumber, pageSize } = readStats(this.#root);
    let pages = 2 + countPages(this.#root);
    let history = 0;
    for (const name of TABLES) {
      const tablePages = countPages(this.#tables[name]);
      pages += tablePages;
      if (HISTORY_TABLES.includes(name)) history += tablePages;
    }
    const total = (lastPageNumber + 1) * pageSize;
    return { total, inUse: Math.min(total, pages * pageSize), history: history * pageSize };
  }

  async copy(): Promise<BackendCopy> {
    const { disk, directory } = this.#options;
    this.#assertOpen();
    this.#integrity.assertIntact();
    const target = `${directory}.copy-${++this.#copies}`;
    await LmdbBackend.remove(target, disk);
    try {
      await disk.makeDirectory(target);
      if (this.#closing !== undefined) throw new Error('the backend was closed');
      // The copy is compacted in a separate thread, and writes continue meanwhile. Closing waits for it.
      const backup = this.#root.backup(target, true);
      this.#backups = Promise.allSettled([this.#backups, backup]);
      await backup;
      await this.#integrity.verifyCopy(target);
      return await openCopy(disk, target);
    } catch (error) {
      await LmdbBackend.remove(target, disk);
      if (error instanceof DamagedStateError) throw error;
      throw new ConfetdError(
        'disk',
        `can't copy the state to ${target}: ${messageOf(error)}; a copy needs about as much disk space as the state`,
        { cause: error },
      );
    }
  }

  /** Removes the database in a directory, which must be closed. A missing one is not an error. */
  static remove(directory: string, disk: Disk): Promise<void> {
    return removeDatabase(disk, directory, DATA_FILE);
  }

  /** After a read from a closed database, lmdb would throw in a timer of its own, which crashes the process. */
  #assertOpen(): void {
    if (this.#closing !== undefined) throw stateClosedError();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await this.#integrity.close();
    await this.#backups;
    // Closing would sync again and report success for data that the first sync may have lost.
    if (this.#state === 'unsynced' || this.#state === 'writing') return;
    await (this.#state === 'failed' ? closeAfterFailedWrite(this.#root) : this.#root.close());
  }

  /**
   * Writes a {@link copy} into a new directory and opens it. Syncs the file and the directory; making the directory's
   * own name durable is up to the caller. Throws `data_loss` if the data isn't a valid copy; the caller then removes
   * the directory. Keeps only one chunk in memory.
   */
  static async import(chunks: AsyncIterable<Buffer>, options: LmdbOptions): Promise<LmdbBackend> {
    const { disk, directory } = options;
    await disk.makeDirectory(directory);
    await writeFile(disk, `${directory}/${DATA_FILE}`, validateCopy(chunks));
    await disk.syncDirectory(directory);
    try {
      return await LmdbBackend.open(options);
    } catch (cause) {
      if (!(cause instanceof DamagedStateError)) throw cause;
      throw new ConfetdError('data_loss', 'the snapshot is damaged; send it again', { cause });
    }
  }
}

async function* validateCopy(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, undefined> {
  const validator = new CopyValidator();
  for await (const chunk of chunks) {
    validator.add(chunk);
    yield chunk;
  }
  validator.end();
}

async function openCopy(disk: Disk, directory: string): Promise<BackendCopy> {
  const path = `${directory}/${DATA_FILE}`;
  const file = await disk.open(path, 'read');
  const bytes = await file.size();
  await file.close();
  return {
    bytes,
    directory,
    chunks: () => disk.stream(path),
    close: async (pause) => {
      await pause?.(REMOVAL_DELAY_MS);
      await removeDatabase(disk, directory, DATA_FILE, () => pause?.(REMOVAL_PAUSE_MS));
    },
  };
}

/** docs/decisions/0002 explains these options. */
function openOptions(options: LmdbOptions): RootDatabaseOptionsWithPath {
  return {
    path: options.directory,
    // Treat the path as a directory even if its name contains a dot.
    noSubdir: false,
    mapSize: Math.max(16 * GIBIBYTE, 4 * options.quotaBytes),
    maxDbs: TABLES.length + 3,
    encoding: 'binary',
    keyEncoding: 'binary',
    overlappingSync: true,
    ...UNDECLARED_OPTIONS,
    // Every write is a separate batch. With this option on, lmdb creates a promise per event loop iteration that no
    // caller can handle, and its rejection on a full disk would crash the process.
    eventTurnBatching: false,
  };
}

function perTable<T>(create: (name: TableName) => T): Record<TableName, T> {
  return Object.fromEntries(TABLES.map((name) => [name, create(name)])) as Record<TableName, T>;
}

function countPages(table: Pick<Database, 'getStats'>): number {
  const { treeBranchPageCount, treeLeafPageCount, overflowPages } = readStats(table);
  return treeBranchPageCount + treeLeafPageCount + overflowPages;
}

/** Removes up to `limit` writes from the iterator. */
function take(source: Iterator<Write>, limit: number): Write[] {
  const writes: Write[] = [];
  while (writes.length < limit) {
    const next = source.next();
    if (next.done === true) break;
    writes.push(next.value);
  }
  return writes;
}
