import { type Backoff, backoffMs, ConfetdError, messageOf } from '../../lib/index.ts';
import type { Clock, Timer } from '../../lib/io/index.ts';
import { type Backend, BackendFullError, type Write } from './backend/backend.ts';

/** Backoff between attempts to write a batch while the disk is full. */
const DISK_FULL_BACKOFF: Backoff = { initialMs: 250, maxMs: 5_000 };
/** A write that takes this long is reported, and again after each such interval. */
const STALL_MS = 10_000;
/** A write that takes this long counts as failed, even if it completes later. */
const MAX_STALL_MS = 300_000;

export interface WriterOptions {
  readonly clock: Clock;
  /** The backend failed. Called once. Nothing is written afterwards, and the member must halt. */
  readonly onFailure: (error: ConfetdError) => void;
  /**
   * Called with true if the disk is full, with the reason; applied entries then wait in memory. Called with false when
   * there is space again.
   */
  readonly onDiskFull?: (full: boolean, reason: string) => void;
  /** Runs each write of a batch, and may repeat it if the disk is full. */
  readonly runWrite?: (write: () => Promise<void>) => Promise<void>;
  /** A batch has been in progress for this many seconds and hasn't finished. */
  readonly onStalled?: (seconds: number) => void;
  /** A batch has become durable, after this time. */
  readonly onWritten?: (durationMs: number) => void;
}

/**
 * Passes batches to the backend one at a time. A batch for which there is no space is kept and retried until it fits:
 * its rows are absolute values, so a retry neither loses nor repeats anything. Any other error is final.
 */
export class BatchWriter {
  readonly #backend: Backend;
  readonly #options: WriterOptions;
  #attempt: Promise<void> = Promise.resolve();
  #timer: Timer | undefined;
  #retries = 0;
  #isDiskFull = false;
  #stopped = false;

  constructor(backend: Backend, options: WriterOptions) {
    this.#backend = backend;
    this.#options = options;
  }

  /** Whether a batch is waiting for disk space. */
  get isDiskFull(): boolean {
    return this.#isDiskFull;
  }

  /** Must not be called again until `onDurable` has been called for the previous batch. */
  write(batch: Iterable<Write>, onDurable: () => void): void {
    const { clock, onWritten, runWrite = (write) => write() } = this.#options;
    const startMs = clock.monotonicMs();
    this.#watchForStall(STALL_MS);
    this.#attempt = runWrite(() => this.#backend.write(batch)).then(
      () => {
        this.#cancelTimer();
        if (this.#stopped) return;
        onWritten?.(clock.monotonicMs() - startMs);
        this.#retries = 0;
        if (this.#isDiskFull) this.#setDiskFull(false, '');
        onDurable();
      },
      (error) => {
        this.#cancelTimer();
        if (this.#stopped) return;
        if (error instanceof BackendFullError) this.#retryLater(batch, onDurable, error);
        else this.#fail(error);
      },
    );
  }

  /** Stops retrying; resolves when no write is in progress. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancelTimer();
    await this.#attempt;
  }

  #retryLater(batch: Iterable<Write>, onDurable: () => void, error: BackendFullError): void {
    const delayMs = backoffMs(this.#retries++, DISK_FULL_BACKOFF);
    this.#timer = this.#options.clock.schedule(delayMs, () => this.write(batch, onDurable));
    if (!this.#isDiskFull) this.#setDiskFull(true, error.message);
  }

  #setDiskFull(full: boolean, reason: string): void {
    this.#isDiskFull = full;
    this.#options.onDiskFull?.(full, reason);
  }

  #watchForStall(elapsedMs: number): void {
    this.#timer = this.#options.clock.schedule(STALL_MS, () => {
      if (elapsedMs < MAX_STALL_MS) {
        this.#options.onStalled?.(elapsedMs / 1_000);
        this.#watchForStall(elapsedMs + STALL_MS);
        return;
      }
      // The write is abandoned, so nothing waits for it any more.
      this.#attempt = Promise.resolve();
      this.#fail(new Error(`a write has taken ${elapsedMs / 1_000} seconds`));
    });
  }

  #cancelTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #fail(error: unknown): void {
    this.#stopped = true;
    this.#options.onFailure(
      new ConfetdError(
        'disk',
        `the state could not be written: ${messageOf(error)}; check the disk of the data directory`,
        { cause: error },
      ),
    );
  }
}
