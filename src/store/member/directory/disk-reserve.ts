import { type Backoff, backoffMs, deferAsync, isOutOfSpace, Mutex } from '../../../lib/index.ts';
import type { Clock, Disk, DiskFile, Timer } from '../../../lib/io/index.ts';
import { BackendFullError, type StateSize } from '../../mvcc/index.ts';
import { fillZeros } from '../../wal/index.ts';

const REFILL_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 5_000 };
/** After a write, what is left of the reserve is taken back in parts of this fraction. */
const PART = 1 / 64;
/**
 * With less than this fraction left, the log and the state get nothing more. That is more than one batch needs, so some
 * always remains for the next start.
 */
const MIN_SHARE = 1 / 4;

export interface DiskReserveDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly path: string;
  readonly bytes: number;
  /** Gets the results of {@link DiskReserve.isShort}. */
  readonly onShort: (isShort: boolean) => void;
  /** The file can't be written for another reason than a full disk. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * A file without content that keeps disk space for the member. When a write finds the disk full, the file is removed, the
 * write is repeated, and a new file takes back what is left, before another program can. So the member still starts,
 * writes what it has acknowledged, and deletes keys and history. It must accept no puts while the reserve {@link isShort}.
 *
 * Until the next compaction, a deleted key needs about 150 bytes and three times its length, and a value of up to 4 kB
 * its size if it shares a page with keys that stay. If another program takes the space in the moment of a write, or the
 * file system can't reserve any, like ZFS, the member may halt, and not start again until there is space.
 */
export class DiskReserve {
  readonly #deps: DiskReserveDeps;
  readonly #mutex = new Mutex();
  /** Undefined before {@link open} and after {@link close}. */
  #stateSize: (() => StateSize) | undefined;
  /** The size of the file, except while a write uses its space. */
  #heldBytes = 0;
  #timer: Timer | undefined;
  #retries = 0;

  constructor(deps: DiskReserveDeps) {
    this.#deps = deps;
  }

  /** Creates the file if there is space for it. */
  async open(stateSize: () => StateSize): Promise<void> {
    this.#stateSize = stateSize;
    await this.refill();
  }

  /** Keeps the file. */
  close(): void {
    this.#stateSize = undefined;
    this.#timer?.cancel();
  }

  /**
   * Whether a part of the reserve is missing. The database's free pages make up for it, because deleting and compacting
   * frees only those.
   */
  isShort(): boolean {
    const isShort = this.#isShort();
    this.#deps.onShort(isShort);
    return isShort;
  }

  #isShort(): boolean {
    const { bytes } = this.#deps;
    if (this.#heldBytes >= bytes) return false;
    if (this.#heldBytes < MIN_SHARE * bytes || this.#stateSize === undefined) return true;
    const { total, inUse } = this.#stateSize();
    return this.#heldBytes + total - inUse < bytes;
  }

  /** Runs a write. If it fails for lack of space, runs it once more with the reserve. `write` must not use this object. */
  use<Result>(write: () => Promise<Result>): Promise<Result> {
    return this.#use(write, 0);
  }

  /** Like {@link use}, for the log and the state. Other members may go on accepting puts, which must not use up all of it. */
  useForBatch<Result>(write: () => Promise<Result>): Promise<Result> {
    return this.#use(write, MIN_SHARE * this.#deps.bytes);
  }

  /** Runs a large write that must never get the space of the reserve. */
  runWithout<Result>(write: () => Promise<Result>): Promise<Result> {
    return this.#mutex.run(write);
  }

  /** Completes the reserve if there is space for all of it. Taking only a part would fill the disk. */
  async refill(): Promise<void> {
    const { bytes } = this.#deps;
    await this.#mutex.run(() => this.#grow(bytes));
    if (this.#stateSize === undefined) return;
    this.isShort();
    if (this.#heldBytes < bytes) this.#refillLater();
  }

  async #use<Result>(write: () => Promise<Result>, minBytes: number): Promise<Result> {
    try {
      return await write();
    } catch (error) {
      if (!lacksSpace(error) || this.#heldBytes <= minBytes) throw error;
    }
    return await this.#mutex.run(async () => {
      await using _ = deferAsync(() => this.#takeBack());
      await this.#deps.disk.remove(this.#deps.path);
      return await write();
    });
  }

  async #takeBack(): Promise<void> {
    const { bytes, onShort } = this.#deps;
    await this.#grow(Math.ceil(PART * bytes));
    if (this.#stateSize === undefined) return;
    // The end of a shortage is reported only once the writes have paused, because it can come and go with each of them.
    if (this.#isShort()) onShort(true);
    this.#retries = 0;
    this.#refillLater();
  }

  /** Extends the file by `partBytes` at a time, until it is complete or the disk is full. */
  async #grow(partBytes: number): Promise<void> {
    const { disk, path, bytes } = this.#deps;
    let held = 0;
    try {
      const file = await disk.open(path, (await disk.exists(path)) ? 'write' : 'create');
      await using _ = deferAsync(() => file.close());
      held = await file.size();
      // A copy of the data directory may have a sparse file. XFS refuses this on a full disk even if nothing is missing.
      if (held > 0) await file.allocate?.(0, held).catch(() => {});
      while (held < bytes) {
        const size = Math.min(held + partBytes, bytes);
        await extend(file, held, size);
        held = size;
      }
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
    }
    this.#heldBytes = held;
  }

  #refillLater(): void {
    const { clock, onFailure } = this.#deps;
    this.#timer?.cancel();
    this.#timer = clock.schedule(backoffMs(this.#retries++, REFILL_BACKOFF), () => {
      this.refill().catch(onFailure);
    });
  }
}

/** Either all of the space is allocated, or none. */
async function extend(file: DiskFile, from: number, to: number): Promise<void> {
  try {
    if (!(await file.allocate?.(from, to - from))) await fillZeros(file, from, to);
  } catch (error) {
    await file.truncate(from);
    throw error;
  }
}

function lacksSpace(error: unknown): boolean {
  if (error instanceof BackendFullError || isOutOfSpace(error)) return true;
  return error instanceof Error && lacksSpace(error.cause);
}
