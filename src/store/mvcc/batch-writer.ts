import { ConfetdError, messageOf } from '../../lib/index.js';
import type { Clock, Timer } from '../../lib/io/index.js';
import { type Backend, BackendFullError, type Write } from './backend/backend.js';

/**
 * The first and the longest pause between attempts to write a batch for which there was no space; the pause doubles.
 */
const FIRST_PAUSE_MS = 250;
const LONGEST_PAUSE_MS = 5_000;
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
  #pauseMs = 0;
  #full = false;
  #stopped = false;

  constructor(backend: Backend, options: WriterOptions) {
    this.#backend = backend;
    this.#options = options;
  }

  /** Whether a batch is waiting for disk space. */
  get isDiskFull(): boolean {
    return this.#full;
  }

  /** Must not be called before the previous batch is `written`. */
  write(batch: Iterable<Write>, written: () => void): void {
    const { clock, onWritten } = this.#options;
    const beganMs = clock.monotonicMs();
    this.#watch(STALL_MS);
    this.#attempt = this.#backend.write(batch).then(
      () => {
        this.#settled();
        if (this.#stopped) return;
        onWritten?.(clock.monotonicMs() - beganMs);
        this.#pauseMs = 0;
        if (this.#full) this.#tellFull(false, '');
        written();
      },
      (error) => {
        this.#settled();
        if (this.#stopped) return;
        if (error instanceof BackendFullError) this.#later(batch, written, error);
        else this.#fail(error);
      },
    );
  }

  /** Stops retrying; resolves when no write is in progress. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#settled();
    await this.#attempt;
  }

  #later(batch: Iterable<Write>, written: () => void, error: BackendFullError): void {
    this.#pauseMs = Math.min(Math.max(2 * this.#pauseMs, FIRST_PAUSE_MS), LONGEST_PAUSE_MS);
    this.#timer = this.#options.clock.schedule(this.#pauseMs, () => this.write(batch, written));
    if (!this.#full) this.#tellFull(true, error.message);
  }

  #tellFull(full: boolean, reason: string): void {
    this.#full = full;
    this.#options.onDiskFull?.(full, reason);
  }

  #watch(sinceMs: number): void {
    this.#timer = this.#options.clock.schedule(STALL_MS, () => {
      if (sinceMs < MAX_STALL_MS) {
        this.#options.onStalled?.(sinceMs / 1_000);
        this.#watch(sinceMs + STALL_MS);
        return;
      }
      // The write is abandoned, so nothing waits for it any more.
      this.#attempt = Promise.resolve();
      this.#fail(new Error(`a write has taken ${sinceMs / 1_000} seconds`));
    });
  }

  #settled(): void {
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
