import { ConfetdError, systemCode } from '../../src/lib/errors.ts';
import type { Disk, DiskFile } from '../../src/lib/io/disk.ts';
import {
  type Backend,
  type BackendCopy,
  BackendFullError,
  type Row,
  type RowRange,
  type StateSize,
  stateClosedError,
  type TableName,
  type Write,
} from '../../src/store/mvcc/backend/backend.ts';
import { MemoryBackend } from '../support/memory-backend.ts';

/** A database's file is one sector: the database's ID, and the number of batches written to it. */
const ID_DIGITS = 16;
const RECORD_BYTES = 2 * ID_DIGITS;

/** A database, and the batch that may or may not have reached the disk when its process died. */
interface Database {
  readonly memory: MemoryBackend;
  batches: number;
  pending: readonly Write[];
}

/**
 * The databases of one machine. Each is kept in memory behind a small file on the simulated disk, `<path>/data`, so
 * that renames, removals, power losses, I/O errors and a full disk affect it as they would affect SQLite. A batch is
 * committed when the file's single sector is written, which is atomic.
 */
export class SimBackends {
  readonly #databases = new Map<string, Database>();

  /** Like SQLite, creates a missing database and rejects a file that isn't one. */
  async open(disk: Disk, path: string): Promise<SimBackend> {
    const name = `${path}/data`;
    if (!(await disk.exists(name))) {
      await disk.makeDirectory(path);
      return this.#create(disk, path, new MemoryBackend());
    }
    const file = await disk.open(name, 'write');
    const record = (await file.read(0, RECORD_BYTES)).toString('latin1');
    const database = this.#databases.get(record.slice(0, ID_DIGITS));
    const batches = Number.parseInt(record.slice(ID_DIGITS), 16);
    if (database === undefined || (batches !== database.batches && batches !== database.batches + 1)) {
      await file.close();
      throw new ConfetdError('data_dir', `${name} isn't a state of this machine`);
    }
    if (batches > database.batches) {
      // The real backend makes a state durable when it opens it. The last process may have died before its sync.
      await file.sync();
      await database.memory.write(database.pending);
    }
    database.batches = batches;
    database.pending = [];
    return new SimBackend(file, database, record.slice(0, ID_DIGITS));
  }

  /** Writes a copy into a new directory, like `SqliteBackend.import`. */
  async import(disk: Disk, path: string, chunks: AsyncIterable<Buffer>): Promise<SimBackend> {
    await disk.makeDirectory(path);
    return this.#create(disk, path, await MemoryBackend.import(chunks));
  }

  async #create(disk: Disk, path: string, memory: MemoryBackend): Promise<SimBackend> {
    const id = (this.#databases.size + 1).toString(16).padStart(ID_DIGITS, '0');
    const database: Database = { memory, batches: 0, pending: [] };
    this.#databases.set(id, database);
    const file = await disk.open(`${path}/data`, 'create');
    await file.write(0, encodeRecord(id, 0));
    await file.sync();
    await disk.syncDirectory(path);
    return new SimBackend(file, database, id);
  }
}

function encodeRecord(id: string, batches: number): Buffer {
  return Buffer.from(id + batches.toString(16).padStart(ID_DIGITS, '0'), 'latin1');
}

/** One process's handle to a database. */
export class SimBackend implements Backend {
  readonly #file: DiskFile;
  readonly #database: Database;
  readonly #id: string;
  #closed = false;

  constructor(file: DiskFile, database: Database, id: string) {
    this.#file = file;
    this.#database = database;
    this.#id = id;
  }

  /** The contents, for tests that corrupt them. */
  get memory(): MemoryBackend {
    return this.#database.memory;
  }

  get closed(): boolean {
    return this.#closed;
  }

  get(table: TableName, key: string): Buffer | undefined {
    this.#assertOpen();
    return this.#database.memory.get(table, key);
  }

  range(table: TableName, range: RowRange): Row[] {
    this.#assertOpen();
    return this.#database.memory.range(table, range);
  }

  async write(writes: Iterable<Write>): Promise<void> {
    this.#assertOpen();
    const database = this.#database;
    database.pending = [...writes];
    try {
      await this.#grow();
      await this.#file.write(0, encodeRecord(this.#id, database.batches + 1));
    } catch (error) {
      throw systemCode(error) === 'ENOSPC' ? new BackendFullError('no space left', { cause: error }) : error;
    }
    await this.#file.sync();
    await database.memory.write(database.pending);
    database.batches++;
    database.pending = [];
  }

  regionOf(table: TableName, key: string): number {
    return this.#database.memory.regionOf(table, key);
  }

  size(): StateSize {
    return this.#database.memory.size();
  }

  copy(): Promise<BackendCopy> {
    this.#assertOpen();
    return this.#database.memory.copy();
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#file.close();
  }

  /** The file uses as much of the disk as the database would, so that the disk can be full. */
  async #grow(): Promise<void> {
    const { memory, pending } = this.#database;
    let bytes = RECORD_BYTES + memory.size().total;
    for (const { key, value } of pending) if (value !== undefined) bytes += key.length + value.length;
    const size = await this.#file.size();
    if (bytes > size) await this.#file.write(size, Buffer.alloc(bytes - size));
  }

  #assertOpen(): void {
    if (this.#closed) throw stateClosedError();
  }
}
