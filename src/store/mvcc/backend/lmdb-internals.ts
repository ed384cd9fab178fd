/**
 * The adapter for everything that confetd uses of lmdb beyond its declared API. Any release may change these internals,
 * and the state could then be corrupted without an error, so only the tested version is loaded. docs/decisions/0002 says
 * why the public API isn't enough, and how to update lmdb.
 */
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import type { Database, RootDatabase } from 'lmdb';
import { type ByteString, ConfetdError, isExecutable, writeByteString } from '../../../lib/index.js';

const TESTED_VERSION = '3.5.9';

/**
 * Loads lmdb.
 * @throws `config` if the version that `readVersion` returns isn't the tested one.
 */
export async function loadLmdb(readVersion = installedVersion): Promise<typeof import('lmdb')> {
  const version = await readVersion();
  if (version !== TESTED_VERSION) {
    throw new ConfetdError(
      'config',
      `confetd needs version ${TESTED_VERSION} of the package lmdb, but ${version} is installed: install confetd again, without overriding that version`,
    );
  }
  return await import('lmdb');
}

/** lmdb doesn't export its package.json, and its own `version` is that of the C library. */
async function installedVersion(): Promise<string> {
  // Nobody can install another version into the executable.
  if (isExecutable()) return TESTED_VERSION;
  const dist = dirname(createRequire(import.meta.url).resolve('lmdb'));
  const manifest = JSON.parse(await readFile(join(dist, '../package.json'), 'utf8')) as { version: string };
  return manifest.version;
}

/** Options of `open` that lmdb's types don't declare. */
export const UNDECLARED_OPTIONS = {
  // After a crash, only flushed transactions count, even if the machine hasn't rebooted.
  safeRestore: true,
  // lmdb incompletely saves a list of free pages that it has kept from an earlier transaction, and later commits fail.
  maxFreeSpaceToRetain: 0,
} as const;

/**
 * A table whose keys are byte strings. A value that it returns is lmdb's own buffer: it is valid until the next read, and
 * longer than the length that it reports.
 */
export type Table = Database<Buffer, ByteString> & typeof CODEC_HOOKS;

/**
 * Replacements for a table's functions that convert keys and values. lmdb's own need a buffer for each key and allocate
 * two off-heap buffers per row; garbage collection then takes half of the time of a range read.
 */
const CODEC_HOOKS = {
  writeKey: (key: ByteString, target: Buffer, start: number): number => {
    // On a RangeError, lmdb retries with a new buffer.
    if (start + key.length > target.length) throw new RangeError('the key does not fit into the buffer');
    return writeByteString(target, start, key);
  },
  readKey: (bytes: Buffer, start: number, end: number): ByteString => bytes.toString('latin1', start, end),
  decoder: { decode: (shared: Uint8Array) => shared },
  decoderCopies: true,
};

/**
 * Opens a table, and creates it if necessary. The hooks are assigned afterwards, because the public option `keyEncoder`
 * works only without `keyEncoding: 'binary'`, and lmdb then also replaces LMDB's function for comparing keys.
 */
export function openTable(root: RootDatabase<Buffer, Buffer>, name: string): Table {
  const table = root.openDB<Buffer, ByteString>({ name, encoding: 'binary', keyEncoding: 'binary' });
  return Object.assign(table, CODEC_HOOKS);
}

/**
 * Returns a function for iterating over a table from a key on. One iteration must end before the next begins. Creating
 * a range costs lmdb more than a search, so one is reused: it reads its options anew for each iteration.
 */
export function createCursor(
  table: Table,
): (start: ByteString, reverse: boolean) => Iterable<{ key: ByteString; value: Buffer }> {
  // Without the property `end`, lmdb would use a buffer as the default.
  const options = { start: '', end: undefined, reverse: false };
  const rows = table.getRange(options as object);
  return (start, reverse) => {
    options.start = start;
    options.reverse = reverse;
    return rows;
  };
}

const SLAB_BYTES = 64 * 1024;

/** If a buffer has `start` and `end`, lmdb's `put` writes only that part. It reads both before it returns. */
type Slab = Buffer & { start: number; end: number };

/** Memory for values, without an allocation for each. lmdb keeps a slab until the values that it was given are written. */
export class ValueSlabs {
  #slab = createSlab(0);

  /** Reserves the bytes from the result's `start` on. The next call changes `start` and `end`. */
  reserve(bytes: number): Slab {
    let slab = this.#slab;
    if (bytes > SLAB_BYTES / 4) slab = createSlab(bytes);
    else if (slab.end + bytes > slab.length) slab = this.#slab = createSlab(SLAB_BYTES);
    slab.start = slab.end;
    slab.end += bytes;
    return slab;
  }
}

function createSlab(bytes: number): Slab {
  return Object.assign(Buffer.allocUnsafeSlow(bytes), { start: 0, end: 0 });
}

/** From this size on, few values fit into a buffer of Node's pool, or none. */
const UNPOOLED_BYTES = 2 * 1024;
const readSlabs = new ValueSlabs();

/**
 * Copies the first bytes of a value that a {@link Table} has returned. Copying into a pool costs less than half as much as
 * the separate buffer that `getBinary` allocates.
 */
export function copyValue(shared: Uint8Array, length: number): Buffer {
  const slab = length < UNPOOLED_BYTES ? undefined : readSlabs.reserve(length);
  const copy = slab?.subarray(slab.start, slab.end) ?? Buffer.allocUnsafe(length);
  copy.set(new Uint8Array(shared.buffer, shared.byteOffset, length));
  return copy;
}

/** The fields of `getStats()` that confetd reads; lmdb declares none. */
interface LmdbStats {
  readonly lastTxnId: number;
  readonly pageSize: number;
  readonly lastPageNumber: number;
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}

export function readStats(table: Pick<Database, 'getStats'>): LmdbStats {
  return table.getStats() as LmdbStats;
}

/**
 * Returns the cause of a failed write. lmdb's error says only that a commit failed; the cause is in its `commitError`, a
 * promise that rejects immediately afterwards.
 */
export async function unwrapCommitError(failure: unknown): Promise<unknown> {
  if (!(failure instanceof Error) || !('commitError' in failure)) return failure;
  try {
    await failure.commitError;
    return failure;
  } catch (cause) {
    return cause;
  }
}

/** The part of lmdb's undeclared native interface that is used here. */
interface Environment {
  /**
   * Starts the writer thread on the queue at this address. lmdb's `progress` callback settles the writes that are done.
   */
  startWriting(address: number, progress: (status: number) => void): void;
}

/** The status for `progress` while the transaction is still open. */
const STILL_WRITING = 1;

/**
 * Delays lmdb's writer thread. lmdb queues writes in shared memory, and in the next event loop iteration starts a
 * thread that commits when it reaches the end of the queue. Writes that are queued over several iterations are
 * therefore one transaction only if the thread starts after the queue is complete. Nothing is written before that.
 */
export class WriterGate {
  #isClosed = false;
  #delayedStart: (() => void) | undefined;
  #progress: ((status: number) => void) | undefined;

  constructor(root: RootDatabase<Buffer, Buffer>) {
    const { env: environment } = root as typeof root & { env: Environment };
    const startWriting = environment.startWriting.bind(environment);
    const start: Environment['startWriting'] = (address, progress) => {
      this.#progress = progress;
      if (this.#isClosed) this.#delayedStart = () => startWriting(address, progress);
      else startWriting(address, progress);
    };
    Object.defineProperty(environment, 'startWriting', { value: start, configurable: true });
  }

  /** From now on, the thread doesn't start until {@link open} is called. */
  close(): void {
    this.#isClosed = true;
  }

  /** Lets the thread start. */
  open(): void {
    this.#isClosed = false;
    const start = this.#delayedStart;
    this.#delayedStart = undefined;
    start?.();
  }

  /**
   * Lets lmdb settle the writes that the thread has completed so far. Settling half a million at the end would block
   * the event loop.
   */
  settleCompleted(): void {
    this.#progress?.(STILL_WRITING);
  }
}

/**
 * Keeps the memory in which lmdb queues the writes of a batch until the batch is over.
 *
 * The queue is a chain of buffers. lmdb drops a buffer when the last write in it is marked as done, but the thread that
 * does the writes then still reads the address of the next buffer from it. If the thread is interrupted there for long
 * enough, the buffer is garbage-collected and its memory is used for something else. The thread then mistakes what it
 * finds for a write and marks it as done, which corrupts the heap of the process. See docs/decisions/0002.
 */
export class QueueMemory {
  readonly #buffers: Buffer[] = [];

  /** Returns a view of the table whose writes retain the queue's buffers. */
  writer(table: Table): Table {
    const writeKey: Table['writeKey'] = (key, target, start) => {
      if (this.#buffers.at(-1) !== target) this.#buffers.push(target);
      return table.writeKey(key, target, start);
    };
    return Object.create(table, { writeKey: { value: writeKey } }) as Table;
  }

  /** Must be called once the writer thread has finished the batch. */
  release(): void {
    this.#buffers.length = 0;
  }
}

/** Closes a database whose last batch has failed. lmdb would wait for that batch to be flushed, which never happens. */
export function closeAfterFailedWrite(root: RootDatabase<Buffer, Buffer>): Promise<void> {
  return Object.assign(root, { _endWrites: undefined }).close();
}
