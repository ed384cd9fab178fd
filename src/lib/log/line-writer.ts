import { write, writeSync } from 'node:fs';
import { type Backoff, backoffMs } from '../backoff.ts';
import { systemCode } from '../errors.ts';

/** Maximum size of the lines that wait for a slow reader or a full disk, in characters. */
const MAX_PENDING = 4 << 20;
const WRITE_BACKOFF: Backoff = { initialMs: 10, maxMs: 1_000 };
/** How long the exit may wait for the reader of a full pipe, in milliseconds. */
const MAX_EXIT_MS = 1_000;

/**
 * Writes lines to a file descriptor without blocking. Never fails: a log that can't be written must not stop the daemon.
 * While the disk is full or a pipe or a terminal is stalled, lines wait; those beyond the limit are lost, which the log
 * says afterwards. Once the reader of a pipe has gone, everything is discarded.
 */
export class LineWriter {
  readonly #fd: number;
  readonly #write: Write;
  /** Called for the first of several failed writes. */
  readonly #onError: (error: Error) => void;
  #pending: string[] = [];
  #length = 0;
  #lost = 0;
  /** The bytes of the current write, or of the one to retry. */
  #batch: Buffer = Buffer.alloc(0);
  /** `waiting`: for the next attempt after an error. */
  #state: 'idle' | 'writing' | 'waiting' | 'closed' = 'idle';
  #hasFailed = false;
  #retries = 0;

  /** A descriptor that `isNonBlocking` is written to at once, and any other in the thread pool. */
  constructor(fd: number, onError: (error: Error) => void = () => undefined, { isNonBlocking = false } = {}) {
    this.#write = isNonBlocking ? writeNow : write;
    this.#fd = fd;
    this.#onError = onError;
  }

  write(line: string): void {
    if (this.#state === 'closed') return;
    if (this.#length + line.length > MAX_PENDING) {
      this.#lost += Math.max(1, line.split('\n').length - 1);
      return;
    }
    this.#pending.push(line);
    this.#length += line.length;
    if (this.#state === 'idle') this.#next();
  }

  /** Flushes the remaining lines when the process exits. Gives up on an error, and on a reader that doesn't read. */
  end(): void {
    if (this.#state === 'closed') return;
    const until = Date.now() + MAX_EXIT_MS;
    const queued = this.#dequeue();
    // A batch that is being written can't be cancelled; writing it again would repeat its lines.
    let left = this.#state === 'writing' ? queued : Buffer.concat([this.#batch, queued]);
    this.#state = 'closed';
    while (left.length > 0) {
      try {
        left = left.subarray(writeSync(this.#fd, left));
      } catch (error) {
        if (systemCode(error) !== 'EAGAIN' || Date.now() > until) return;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, WRITE_BACKOFF.initialMs);
      }
    }
  }

  #dequeue(): Buffer {
    if (this.#lost > 0) this.#pending.push(`${this.#lost} lines of the log were lost\n`);
    const batch = Buffer.from(this.#pending.join(''));
    this.#pending = [];
    this.#length = 0;
    this.#lost = 0;
    return batch;
  }

  #next(): void {
    if (this.#state === 'closed') return;
    if (this.#batch.length === 0) this.#batch = this.#dequeue();
    if (this.#batch.length === 0) {
      this.#state = 'idle';
      return;
    }
    this.#state = 'writing';
    this.#write(this.#fd, this.#batch, (error, written) => {
      if (error !== null) {
        this.#recover(error);
        return;
      }
      this.#retries = 0;
      this.#hasFailed = false;
      this.#batch = this.#batch.subarray(written);
      this.#next();
    });
  }

  #recover(error: Error): void {
    const code = systemCode(error);
    if (code === 'EPIPE') this.#state = 'closed';
    if (this.#state === 'closed') return;
    // A pipe that is full for the moment isn't a failure.
    if (code !== 'EAGAIN' && !this.#hasFailed) {
      this.#hasFailed = true;
      this.#onError(error);
    }
    this.#state = 'waiting';
    setTimeout(() => this.#next(), backoffMs(this.#retries++, WRITE_BACKOFF)).unref();
  }
}

type Write = (fd: number, bytes: Buffer, done: (error: Error | null, written: number) => void) => void;

const writeNow: Write = (fd, bytes, done) => {
  let written = 0;
  let failure: Error | null = null;
  try {
    written = writeSync(fd, bytes);
  } catch (error) {
    failure = error as Error;
  }
  done(failure, written);
};
