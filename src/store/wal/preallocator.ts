import { type Backoff, backoffMs, isOutOfSpace } from '../../lib/index.ts';
import { type Disk, sleep } from '../../lib/io/index.ts';
import { closedError } from './errors.ts';
import { type PreallocatedFile, preallocateFile } from './segment-file.ts';
import type { WalOptions } from './types.ts';

const DISK_FULL_BACKOFF: Backoff = { initialMs: 100, maxMs: 5_000 };

/**
 * Prepares the next segment while the current one fills up, so that no batch has to wait for it. If the disk is full,
 * it retries with backoff until there is space or the log is closed; no records are lost meanwhile.
 *
 * The file keeps a temporary name until the log moves on to it, because a segment's name contains the index of its
 * first entry, which isn't known earlier.
 */
export class Preallocator {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #options: WalOptions;
  #next: Promise<PreallocatedFile> | undefined;
  #isDiskFull = false;
  readonly #closing = new AbortController();

  constructor(disk: Disk, directory: string, options: WalOptions) {
    this.#disk = disk;
    this.#directory = directory;
    this.#options = options;
  }

  get isDiskFull(): boolean {
    return this.#isDiskFull;
  }

  get started(): boolean {
    return this.#next !== undefined;
  }

  /** Starts preparing segment `sequence`; rejects like {@link take}. */
  start(sequence: number, bytes: number): Promise<PreallocatedFile> {
    this.#next ??= this.#prepare(sequence, bytes);
    return this.#next;
  }

  /**
   * The prepared file for segment `sequence`, at least `bytes` long. Rejects with the disk's error (except for a full
   * disk, which is retried), or with `cancelled` once closed.
   */
  async take(sequence: number, bytes: number): Promise<PreallocatedFile> {
    let prepared = await this.start(sequence, bytes);
    // A batch larger than a whole segment gets a segment of its own size.
    if (prepared.bytes < bytes) {
      this.#next = this.#enlarge(prepared, sequence, bytes);
      prepared = await this.#next;
    }
    this.#next = undefined;
    return prepared;
  }

  /** Stops waiting; the next start removes a file that was already prepared. */
  async close(): Promise<void> {
    this.#closing.abort();
    const pending = this.#next;
    const prepared = await pending?.catch(() => undefined);
    // A batch that was waiting for it may just have taken it.
    if (this.#next !== pending) return;
    this.#next = undefined;
    await prepared?.file.close();
  }

  async #enlarge(small: PreallocatedFile, sequence: number, bytes: number): Promise<PreallocatedFile> {
    await small.file.close();
    return this.#prepare(sequence, bytes);
  }

  async #prepare(sequence: number, bytes: number): Promise<PreallocatedFile> {
    const { clock, runPreallocation = (attempt) => attempt() } = this.#options;
    for (let retries = 0; ; retries++) {
      if (this.#closing.signal.aborted) throw closedError(this.#directory);
      try {
        const prepared = await runPreallocation(() =>
          preallocateFile(this.#disk, this.#directory, sequence, bytes),
        );
        this.#setDiskFull(false);
        return prepared;
      } catch (error) {
        if (!isOutOfSpace(error)) throw error;
        this.#setDiskFull(true);
        await sleep(clock, backoffMs(retries, DISK_FULL_BACKOFF), this.#closing.signal);
      }
    }
  }

  #setDiskFull(full: boolean): void {
    if (this.#isDiskFull === full) return;
    this.#isDiskFull = full;
    this.#options.onDiskFull?.(full, this.#directory);
  }
}
