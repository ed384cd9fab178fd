import { messageOf } from '../../../lib/index.js';
import type { Disk, DiskFile } from '../../../lib/io/index.js';
import type { DamagedStateError } from './backend.js';
import { KeyFilter } from './key-filter.js';
import { DATA_FILE } from './lmdb-directory.js';
import { damagedDatabaseError } from './lmdb-errors.js';
import { type VerifierOptions, verifyCatalog, verifyDatabase } from './lmdb-verifier.js';

/** A file up to this size is verified before it is used, which takes tens of milliseconds. */
const SMALL_FILE_BYTES = 4 * 1024 * 1024;
/**
 * An empty file that makes the next start verify the database before using it. It exists while the database is in use
 * without being verified, and after damage was found. So a process that LMDB aborts at a damaged page leaves it behind,
 * and one that is killed after the verification doesn't.
 */
const MARKER = 'unverified';

export interface IntegrityOptions {
  readonly directory: string;
  readonly disk: Disk;
  /** Called once, when the open database turns out to be damaged. With it, a large one is verified in the background. */
  readonly onDamage?: ((error: DamagedStateError) => void) | undefined;
}

/** Decides when a database is verified, and knows whether it is damaged. See docs/decisions/0021. */
export class Integrity {
  readonly #options: IntegrityOptions;
  readonly #closing = new AbortController();
  /** The keys of table `latest` that were verified or written since the database was opened. */
  readonly #keys = new KeyFilter();
  #state: 'unverified' | 'verified' | DamagedStateError = 'unverified';
  #background: Promise<unknown> = Promise.resolve();

  constructor(options: IntegrityOptions) {
    this.#options = options;
  }

  /**
   * Must be called after LMDB has opened the file, which rolls back incomplete transactions, and before it reads a page.
   * @throws {@link DamagedStateError}
   */
  async open(pin: NonNullable<VerifierOptions['pin']>): Promise<void> {
    const { disk, directory, onDamage } = this.#options;
    const file = await disk.open(`${directory}/${DATA_FILE}`, 'read');
    let isInUse = false;
    try {
      if ((await file.size()) <= SMALL_FILE_BYTES || (await disk.exists(this.#marker))) {
        await this.#verify(file);
        await this.#unmark();
        return;
      }
      await verifyCatalog(file);
      await this.#mark();
      if (onDamage === undefined) return;
      isInUse = true;
      this.#background = this.#verifyInBackground(file, pin);
    } catch (error) {
      this.#state = damagedDatabaseError(directory, messageOf(error), error);
      throw this.#state;
    } finally {
      if (!isInUse) await file.close();
    }
  }

  /** Must be called with the checksum of each key that is written to table `latest`. */
  addKey(checksum: number): void {
    this.#keys.add(checksum);
  }

  /** Whether table `latest` certainly has no key with this checksum. Proving that with LMDB takes three searches. */
  isAbsent(checksum: number): boolean {
    return this.#state === 'verified' && !this.#keys.mayContain(checksum);
  }

  /** Verifies a copy of the database, whose damage is that of the original. */
  async verifyCopy(directory: string): Promise<void> {
    const { signal } = this.#closing;
    const file = await this.#options.disk.open(`${directory}/${DATA_FILE}`, 'read');
    try {
      await verifyDatabase({ file, signal });
    } catch (error) {
      throw signal.aborted ? error : this.report(error);
    } finally {
      await file.close();
    }
  }

  /** Records damage, and returns the error to throw. */
  report(cause: unknown): DamagedStateError {
    if (typeof this.#state !== 'string') return this.#state;
    const damage = damagedDatabaseError(this.#options.directory, messageOf(cause), cause);
    this.#state = damage;
    this.#background = this.#background.then(() => this.#mark());
    this.#options.onDamage?.(damage);
    return damage;
  }

  assertIntact(): void {
    if (typeof this.#state !== 'string') throw this.#state;
  }

  /** Must be awaited before LMDB closes the file. */
  async close(): Promise<void> {
    this.#closing.abort(new Error('the backend was closed'));
    await this.#background;
    if (this.#state === 'unverified') await this.#unmark();
  }

  async #verify(file: DiskFile, pin?: VerifierOptions['pin']): Promise<void> {
    await verifyDatabase({
      file,
      ...(pin && { pin }),
      signal: this.#closing.signal,
      onKey: (table, checksum) => table === 'latest' && this.addKey(checksum),
    });
    if (this.#state === 'unverified') this.#state = 'verified';
  }

  /** Never rejects. */
  async #verifyInBackground(file: DiskFile, pin: VerifierOptions['pin']): Promise<void> {
    await this.#verify(file, pin).catch((error) => this.#closing.signal.aborted || this.report(error));
    if (this.#state === 'verified') await this.#unmark();
    await file.close().catch(() => {});
  }

  get #marker(): string {
    return `${this.#options.directory}/${MARKER}`;
  }

  /** The marker only decides when the database is verified, so a full or failing disk is no reason to stop. */
  async #mark(): Promise<void> {
    const created = this.#options.disk.open(this.#marker, 'create');
    await created.then((file) => file.close()).catch(() => {});
  }

  async #unmark(): Promise<void> {
    await this.#options.disk.remove(this.#marker).catch(() => {});
  }
}
