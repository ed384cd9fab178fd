/**
 * The adapter for the three internals of lmdb whose behaviour confetd changes: `env.startWriting`, a table's `writeKey`
 * and `_endWrites`. Any release may change them, and the state would then be damaged without an error, so lmdb is loaded
 * only in the version that was tested. docs/decisions/0002 says how to update it.
 */
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import type { RootDatabase } from 'lmdb';
import { ConfetdError } from '../../../lib/index.js';
import type { Table } from './lmdb-rows.js';

const TESTED_VERSION = '3.5.9';

/** Loads lmdb. Fails with `config` if the version that `readVersion` finds isn't the tested one. */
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
  const dist = dirname(createRequire(import.meta.url).resolve('lmdb'));
  const manifest = JSON.parse(await readFile(join(dist, '../package.json'), 'utf8')) as { version: string };
  return manifest.version;
}

/** The part of lmdb's undeclared native interface that is used here. */
interface Environment {
  /**
   * Starts a thread that performs the writes queued from this address on. `progress` is called with 1 while it
   * continues.
   */
  startWriting(address: number, progress: (status: number) => void): void;
}

const GOES_ON = 1;

/**
 * lmdb queues writes in shared memory and in the next turn starts a thread, which commits when it reaches the end of
 * the queue. Writes queued over several turns are therefore one transaction only if the thread starts after the queue
 * is complete: this class delays it until then. Nothing is written before that.
 */
export class WriteStart {
  #isHeld = false;
  #start: (() => void) | undefined;
  #progress: ((status: number) => void) | undefined;

  constructor(root: RootDatabase<Buffer, Buffer>) {
    const { env: environment } = root as typeof root & { env: Environment };
    const startWriting = environment.startWriting.bind(environment);
    const start: Environment['startWriting'] = (address, progress) => {
      this.#progress = progress;
      if (this.#isHeld) this.#start = () => startWriting(address, progress);
      else startWriting(address, progress);
    };
    Object.defineProperty(environment, 'startWriting', { value: start, configurable: true });
  }

  /** Delays the thread from now on. */
  hold(): void {
    this.#isHeld = true;
  }

  /** Starts the thread. */
  release(): void {
    this.#isHeld = false;
    const start = this.#start;
    this.#start = undefined;
    start?.();
  }

  /**
   * Lets lmdb release the writes that the thread has completed so far; doing so at the end would take long for half a
   * million rows.
   */
  tidy(): void {
    this.#progress?.(GOES_ON);
  }
}

/**
 * Keeps the memory in which lmdb queues the writes of a batch until the batch is over.
 *
 * The queue is a chain of buffers. lmdb drops a buffer when the last write in it is marked as done, but the thread that
 * does the writes then still reads the address of the next buffer from it. If the thread is interrupted there for long
 * enough, the buffer is garbage-collected and its memory is used for something else. The thread then takes what it finds
 * for a write and marks it as done, which damages the heap of the process. See docs/decisions/0002.
 */
export class QueueMemory {
  readonly #buffers: Buffer[] = [];

  /** The same table, for writes. */
  writer(table: Table): Table {
    const writeKey: Table['writeKey'] = (key, target, start) => {
      if (this.#buffers.at(-1) !== target) this.#buffers.push(target);
      return table.writeKey(key, target, start);
    };
    return Object.create(table, { writeKey: { value: writeKey } }) as Table;
  }

  /** The thread has ended. */
  release(): void {
    this.#buffers.length = 0;
  }
}

/** Closes a database whose last batch has failed. lmdb would wait for that batch to be flushed, which never happens. */
export function closeAfterFailedWrite(root: RootDatabase<Buffer, Buffer>): Promise<void> {
  return Object.assign(root, { _endWrites: undefined }).close();
}
