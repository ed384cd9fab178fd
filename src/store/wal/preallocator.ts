import { type Backoff, backoffMs, isOutOfSpace } from '../../lib/index.ts';
import { type Disk, sleep } from '../../lib/io/index.ts';
import { closedError } from './errors.ts';
import { SEGMENT_BYTES } from './segment.ts';
import { type PreallocatedFile, preallocateFile } from './segment-file.ts';
import type { WalOptions } from './types.ts';

const DISK_FULL_BACKOFF: Backoff = { initialMs: 100, maxMs: 5_000 };
/** The fraction of a whole segment that a small one has left after its first batch. */
const SMALL_SEGMENT_SHARE = 1 / 16;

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
  /** The size of the batch that waits for the next segment; 0 if none does. */
  #neededBytes = 0;
  #isClosed = false;
  /** Ends the pause between two attempts. */
  #pause: AbortController | undefined;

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
  start(sequence: number): Promise<PreallocatedFile> {
    this.#next ??= this.#prepare(sequence);
    return this.#next;
  }

  /**
   * The prepared file for segment `sequence`, at least `bytes` long. Rejects with the disk's error (except for a full
   * disk, which is retried), or with `cancelled` once closed.
   */
  async take(sequence: number, bytes: number): Promise<PreallocatedFile> {
    this.#neededBytes = bytes;
    this.#pause?.abort();
    let prepared = await this.start(sequence);
    // A batch larger than a whole segment gets a segment of its own size.
    if (prepared.bytes < bytes) {
      this.#next = this.#enlarge(prepared, sequence);
      prepared = await this.#next;
    }
    this.#next = undefined;
    this.#neededBytes = 0;
    return prepared;
  }

  /** Stops waiting; the next start removes a file that was already prepared. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#pause?.abort();
    const pending = this.#next;
    const prepared = await pending?.catch(() => undefined);
    // A batch that was waiting for it may just have taken it.
    if (this.#next !== pending) return;
    this.#next = undefined;
    await prepared?.file.close();
  }

  async #enlarge(small: PreallocatedFile, sequence: number): Promise<PreallocatedFile> {
    await small.file.close();
    return this.#prepare(sequence);
  }

  async #prepare(sequence: number): Promise<PreallocatedFile> {
    for (let retries = 0; !this.#isClosed; retries++) {
      this.#pause = new AbortController();
      const prepared = (await this.#tryWhole(sequence)) ?? (await this.#trySmall(sequence));
      if (prepared !== undefined) return prepared;
      await sleep(this.#options.clock, backoffMs(retries, DISK_FULL_BACKOFF), this.#pause.signal);
    }
    throw closedError(this.#directory);
  }

  async #tryWhole(sequence: number): Promise<PreallocatedFile | undefined> {
    const { reserve, segmentBytes = SEGMENT_BYTES } = this.#options;
    const bytes = Math.max(segmentBytes, this.#neededBytes);
    const attempt = () => preallocateFile(this.#disk, this.#directory, sequence, bytes);
    const prepared = await unlessFull(reserve?.runWithout(attempt) ?? attempt());
    this.#setDiskFull(prepared === undefined);
    return prepared;
  }

  /** A batch that waited would hold up all later entries, also those that free space. */
  async #trySmall(sequence: number): Promise<PreallocatedFile | undefined> {
    const { reserve, segmentBytes = SEGMENT_BYTES } = this.#options;
    if (reserve === undefined || this.#neededBytes === 0) return undefined;
    const bytes = this.#neededBytes + Math.floor(SMALL_SEGMENT_SHARE * segmentBytes);
    return unlessFull(
      reserve.useForBatch(() => preallocateFile(this.#disk, this.#directory, sequence, bytes)),
    );
  }

  #setDiskFull(full: boolean): void {
    if (this.#isDiskFull === full) return;
    this.#isDiskFull = full;
    this.#options.onDiskFull?.(full, this.#directory);
  }
}

function unlessFull(preparing: Promise<PreallocatedFile>): Promise<PreallocatedFile | undefined> {
  return preparing.catch((error) => {
    if (!isOutOfSpace(error)) throw error;
    return undefined;
  });
}
