import { systemCode } from '../../lib/index.js';
import type { Disk } from '../../lib/io/index.js';
import { type Clock, sleep } from '../../lib/io/index.js';
import { closedError } from './errors.js';
import { type PreallocatedFile, preallocateFile } from './stage.js';
import type { WalOptions } from './types.js';

const FIRST_RETRY_MS = 100;
const LAST_RETRY_MS = 5_000;

/**
 * Prepares the next segment while the current one fills up, so that no batch has to wait for it. If the disk is full,
 * it retries with increasing pauses until there is space or the log is closed; no records are lost meanwhile.
 *
 * The file keeps a temporary name until the log moves on to it, because a segment's name contains the index of its
 * first entry, which isn't known earlier.
 */
export class Preallocator {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #clock: Clock;
  readonly #onDiskFull: WalOptions['onDiskFull'];
  #stage: Promise<PreallocatedFile> | undefined;
  #full = false;
  readonly #closing = new AbortController();

  constructor(disk: Disk, directory: string, clock: Clock, onDiskFull: WalOptions['onDiskFull']) {
    this.#disk = disk;
    this.#directory = directory;
    this.#clock = clock;
    this.#onDiskFull = onDiskFull;
  }

  get started(): boolean {
    return this.#stage !== undefined;
  }

  /** Starts preparing segment `sequence`; rejects like {@link take}. */
  start(sequence: number, bytes: number): Promise<PreallocatedFile> {
    this.#stage ??= this.#prepare(sequence, bytes);
    return this.#stage;
  }

  /**
   * The prepared file for segment `sequence`, at least `bytes` long. Rejects with the disk's error (except for a full
   * disk, which is retried), or with `cancelled` once closed.
   */
  async take(sequence: number, bytes: number): Promise<PreallocatedFile> {
    let stage = await this.start(sequence, bytes);
    // A batch larger than a whole segment gets a segment of its own size.
    if (stage.bytes < bytes) {
      this.#stage = this.#enlarge(stage, sequence, bytes);
      stage = await this.#stage;
    }
    this.#stage = undefined;
    return stage;
  }

  /** Stops waiting; the next start removes a file that was already prepared. */
  async close(): Promise<void> {
    this.#closing.abort();
    const promised = this.#stage;
    const stage = await promised?.catch(() => undefined);
    // A batch that was waiting for it may just have taken it.
    if (this.#stage !== promised) return;
    this.#stage = undefined;
    await stage?.file.close();
  }

  async #enlarge(small: PreallocatedFile, sequence: number, bytes: number): Promise<PreallocatedFile> {
    await small.file.close();
    return this.#prepare(sequence, bytes);
  }

  async #prepare(sequence: number, bytes: number): Promise<PreallocatedFile> {
    for (let pause = FIRST_RETRY_MS; ; pause = Math.min(pause * 2, LAST_RETRY_MS)) {
      if (this.#closing.signal.aborted) throw closedError(this.#directory);
      try {
        const stage = await preallocateFile(this.#disk, this.#directory, sequence, bytes);
        this.#tell(false);
        return stage;
      } catch (error) {
        if (!isFull(error)) throw error;
        this.#tell(true);
        await sleep(this.#clock, pause, this.#closing.signal);
      }
    }
  }

  #tell(full: boolean): void {
    if (this.#full === full) return;
    this.#full = full;
    this.#onDiskFull?.(full, this.#directory);
  }
}

function isFull(error: unknown): boolean {
  const code = systemCode(error);
  return code === 'ENOSPC' || code === 'EDQUOT';
}
