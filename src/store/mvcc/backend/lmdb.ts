import { statfs } from 'node:fs/promises';
import { setImmediate, setTimeout } from 'node:timers/promises';
import type { Database, RootDatabase, RootDatabaseOptionsWithPath } from 'lmdb';
import type { ByteString } from '../../../lib/index.js';
import { ConfetdError, messageOf } from '../../../lib/index.js';
import { type Disk, writeFile } from '../../../lib/io/index.js';
import type { Backend, BackendCopy, Row, RowRange, StateSize, TableName, Write } from './backend.js';
import { BackendFullError, HISTORY_TABLES, stateClosedError, TABLES } from './backend.js';
import { checkLength } from './file-length.js';
import { causeOf, fullMessage, isFull, openFailure } from './lmdb-errors.js';
import { CopyValidator } from './lmdb-file.js';
import { closeAfterFailedWrite, loadLmdb, QueueMemory, WriteStart } from './lmdb-internals.js';
import { CODING, readRow, readRows, type Table } from './lmdb-rows.js';
import { makeLockFile } from './lock-file.js';
import { removeDatabase } from './remove-database.js';

const GIBIBYTE = 2 ** 30;
const DATA_FILE = 'data.mdb';
/** Nothing is written with less free space, because LMDB notices a full disk only in the middle of a batch. */
const MIN_FREE_BYTES = 4 * 1024 * 1024;

/** Rows of a batch that are passed to lmdb in one turn: about two milliseconds. */
const WHOLE_WRITES = 2_500;
/** Rows per turn for the rest of a longer batch. Must be below 1,000, above which lmdb may block its caller. */
const SLICE_WRITES = 500;
const TIDY_MS = 1;
/** Delay between the end of a transfer and the removal of its copy, while the receiver catches up with the log. */
const BEFORE_REMOVAL_MS = 3_000;
/** Pause between the steps of removing a copy: 45 steps without a pause delayed the log's syncs by 20 ms and more. */
const REMOVAL_REST_MS = 40;

export interface LmdbOptions {
  /** Directory of the database; created if missing. */
  readonly directory: string;
  /** The member's quota in bytes; the reserved address space is four times as large, and at least 16 GiB. */
  readonly quotaBytes: number;
  /** The disk on which copies are read and removed. */
  readonly disk: Disk;
}

/** The state in LMDB. The options it is opened with come from tests with power loss: see docs/decisions. */
export class LmdbBackend implements Backend {
  readonly #root: RootDatabase<Buffer, Buffer>;
  readonly #tables: Readonly<Record<TableName, Table>>;
  /** The same tables, for writes. */
  readonly #writers: Readonly<Record<TableName, Table>>;
  readonly #queueMemory = new QueueMemory();
  readonly #options: LmdbOptions;
  readonly #start: WriteStart;
  #copies = 0;
  /** Settles when no copy is in progress. */
  #backups: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | undefined;
  /** The result of the last write; `unsynced` means that a sync failed or never finished. */
  #state: 'sound' | 'writing' | 'failed' | 'unsynced' = 'sound';

  private constructor(root: RootDatabase<Buffer, Buffer>, options: LmdbOptions) {
    this.#root = root;
    this.#options = options;
    this.#start = new WriteStart(root);
    const open = (name: TableName): Table =>
      Object.assign(
        root.openDB<Buffer, ByteString>({ name, encoding: 'binary', keyEncoding: 'binary' }),
        CODING,
      );
    const tables = Object.fromEntries(TABLES.map((name) => [name, open(name)])) as Record<TableName, Table>;
    this.#tables = tables;
    this.#writers = Object.fromEntries(
      TABLES.map((name) => [name, this.#queueMemory.writer(tables[name])]),
    ) as Record<TableName, Table>;
  }

  /** Throws `data_dir` if LMDB can't open or create the database, and `config` for an untested lmdb. */
  static async open(options: LmdbOptions): Promise<LmdbBackend> {
    const lmdb = await loadLmdb();
    // biome-ignore lint/style/noRestrictedImports: loads only this file, on demand
    const { openCloseOnExec } = await import('../../../lib/node/close-on-exec.js');
    try {
      await makeLockFile(options.disk, options.directory);
      await checkLength(options.disk, options.directory, DATA_FILE);
      // LMDB opens its data file without O_CLOEXEC.
      const root = openCloseOnExec(() => lmdb.open<Buffer, Buffer>(openOptions(options)));
      return new LmdbBackend(root, options);
    } catch (error) {
      throw error instanceof ConfetdError ? error : openFailure(options.directory, error);
    }
  }

  get(table: TableName, key: ByteString): Buffer | undefined {
    this.#refuseIfClosed();
    return readRow(this.#tables[table], key);
  }

  range(table: TableName, range: RowRange): Row[] {
    this.#refuseIfClosed();
    return readRows(this.#tables[table], range);
  }

  async write(writes: Iterable<Write>): Promise<void> {
    const { directory } = this.#options;
    const { bavail, bsize } = await statfs(directory);
    if (bavail * bsize < MIN_FREE_BYTES) throw new BackendFullError(`No space left on device: ${directory}`);
    const source = writes[Symbol.iterator]();
    const before = this.#lastTransaction();
    const first = take(source, WHOLE_WRITES);
    if (first.length === 0) return;
    const isLong = first.length === WHOLE_WRITES;
    if (isLong) this.#start.hold();
    const committed = [this.#queue(first)];
    this.#state = 'writing';
    if (isLong) await this.#queueRest(source, committed);
    try {
      const written = Promise.all([...committed, this.#root.flushed]);
      // Not awaited: a failure must be handled in the turn in which it happens.
      if (isLong) void this.#tidyUntil(written);
      await written;
    } catch (error) {
      const cause = await causeOf(error);
      // The batch is visible to readers but wasn't synced: its pages may be lost, and that can't be repaired.
      const visible = this.#lastTransaction() !== before;
      this.#state = visible ? 'unsynced' : 'failed';
      throw !visible && isFull(cause) ? new BackendFullError(fullMessage(cause), { cause }) : cause;
    } finally {
      this.#queueMemory.release();
    }
    this.#state = 'sound';
    this.#root.resetReadTxn();
  }

  #queue(writes: readonly Write[]): Promise<boolean> {
    // An exception in this callback would commit the writes before it, so they have been listed already.
    let last: Promise<boolean> | undefined;
    return this.#root.batch(() => {
      for (const { table, key, value } of writes) {
        const writer = this.#writers[table];
        const written = value === undefined ? writer.remove(key) : writer.put(key, value);
        // On a full disk each of these promises rejects. The batch reports the error once; without a handler the other
        // rejections would end the process.
        if (written !== last) written.catch(() => {});
        last = written;
      }
    });
  }

  /**
   * Queues the rest of a long batch in slices, in the same transaction: see {@link WriteStart}. If reading the batch
   * fails, the writing thread is never started, nothing is written, and the batch never resolves.
   */
  async #queueRest(source: Iterator<Write>, committed: Promise<boolean>[]): Promise<void> {
    for (;;) {
      await setImmediate();
      const more = take(source, SLICE_WRITES);
      if (more.length === 0) break;
      const slice = this.#queue(more);
      if (slice !== committed.at(-1)) committed.push(slice);
    }
    this.#start.release();
  }

  async #tidyUntil(written: Promise<unknown>): Promise<void> {
    let isOver = false;
    const over = () => {
      isOver = true;
    };
    written.then(over, over);
    while (!isOver) {
      await setTimeout(TIDY_MS);
      if (!isOver) this.#start.tidy();
    }
  }

  /** The last transaction visible to readers; undefined if LMDB reports that it can't continue. */
  #lastTransaction(): number | undefined {
    try {
      this.#root.resetReadTxn();
      return statsOf(this.#root).lastTxnId;
    } catch {
      return undefined;
    }
  }

  size(): StateSize {
    this.#refuseIfClosed();
    const { lastPageNumber, pageSize } = statsOf(this.#root);
    let pages = 2 + pagesOf(this.#root);
    let history = 0;
    for (const name of TABLES) {
      const own = pagesOf(this.#tables[name]);
      pages += own;
      if (HISTORY_TABLES.includes(name)) history += own;
    }
    const total = (lastPageNumber + 1) * pageSize;
    return { total, inUse: Math.min(total, pages * pageSize), history: history * pageSize };
  }

  async copy(): Promise<BackendCopy> {
    const { disk, directory } = this.#options;
    this.#refuseIfClosed();
    const target = `${directory}.copy-${++this.#copies}`;
    await LmdbBackend.remove(target, disk);
    try {
      await disk.makeDirectory(target);
      if (this.#closing !== undefined) throw new Error('the backend was closed');
      // The copy is compacted in a separate thread, and writes continue meanwhile. Closing waits for it.
      const backup = this.#root.backup(target, true);
      this.#backups = Promise.allSettled([this.#backups, backup]);
      await backup;
      return await openCopy(disk, target);
    } catch (error) {
      await LmdbBackend.remove(target, disk);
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

  /** After a read from a closed database, lmdb would throw in a timer of its own, which ends the process. */
  #refuseIfClosed(): void {
    if (this.#closing !== undefined) throw stateClosedError();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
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
    await writeFile(disk, `${directory}/${DATA_FILE}`, checkedCopy(chunks));
    await disk.syncDirectory(directory);
    const backend = await LmdbBackend.open(options);
    try {
      for (const table of TABLES) backend.range(table, { start: '', end: undefined, limit: 1 });
      return backend;
    } catch (error) {
      await backend.close();
      throw new ConfetdError('data_loss', `the snapshot can't be read: ${messageOf(error)}; send it again`, {
        cause: error,
      });
    }
  }
}

async function* checkedCopy(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, undefined> {
  const check = new CopyValidator();
  for await (const chunk of chunks) {
    check.add(chunk);
    yield chunk;
  }
  check.end();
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
    close: async (rest) => {
      await rest?.(BEFORE_REMOVAL_MS);
      await removeDatabase(disk, directory, DATA_FILE, () => rest?.(REMOVAL_REST_MS));
    },
  };
}

/**
 * Options chosen by tests with power loss: with `safeRestore`, which lmdb doesn't declare, only flushed data counts
 * after a crash.
 */
function openOptions(
  options: LmdbOptions,
): RootDatabaseOptionsWithPath & { safeRestore: boolean; maxFreeSpaceToRetain: number } {
  return {
    path: options.directory,
    // Treat the path as a directory even if its name contains a dot.
    noSubdir: false,
    mapSize: Math.max(16 * GIBIBYTE, 4 * options.quotaBytes),
    maxDbs: TABLES.length + 3,
    encoding: 'binary',
    keyEncoding: 'binary',
    overlappingSync: true,
    safeRestore: true,
    // lmdb saves a list of free pages that it has kept from the transaction before incompletely, and later commits fail.
    maxFreeSpaceToRetain: 0,
    // Every write is a separate batch. With event turn batching, lmdb creates a promise per turn that no caller can
    // handle, and its rejection on a full disk would end the process.
    eventTurnBatching: false,
  };
}

interface Stats {
  readonly lastTxnId: number;
  readonly pageSize: number;
  readonly lastPageNumber: number;
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}

function statsOf(table: Pick<Database, 'getStats'>): Stats {
  return table.getStats() as Stats;
}

function pagesOf(table: Pick<Database, 'getStats'>): number {
  const { treeBranchPageCount, treeLeafPageCount, overflowPages } = statsOf(table);
  return treeBranchPageCount + treeLeafPageCount + overflowPages;
}

/** The next part of a batch. */
function take(source: Iterator<Write>, most: number): Write[] {
  const writes: Write[] = [];
  while (writes.length < most) {
    const next = source.next();
    if (next.done === true) break;
    writes.push(next.value);
  }
  return writes;
}
