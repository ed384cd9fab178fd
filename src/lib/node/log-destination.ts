import { openSync, write, writeSync } from 'node:fs';
import { ConfetdError, messageOf, systemCode } from '../errors.js';
import { writeStderr } from './stdio.js';

export interface LogDestination {
  write(line: string): void;
}

/**
 * Writes log lines to each of `outputs`: `default` or `stderr`, `stdout`, or the path of a file. Never blocks and never
 * fails, see {@link LineWriter}. Fails with `config` if a file can't be opened.
 */
export function logDestination(outputs: readonly string[]): LogDestination {
  const writers = outputs.map((output) => {
    const fd = descriptorOf(output);
    const failed = (error: Error): void => {
      if (fd !== 2) writeStderr(`confetd: --log-outputs ${output}: ${messageOf(error)}\n`);
    };
    const writer = new LineWriter(fd, failed);
    process.on('exit', () => writer.end());
    return writer;
  });
  return {
    write: (line) => {
      for (const writer of writers) writer.write(line);
    },
  };
}

function descriptorOf(output: string): number {
  if (output === 'default' || output === 'stderr') return 2;
  if (output === 'stdout') return 1;
  try {
    return openSync(output, 'a', 0o640);
  } catch (error) {
    throw new ConfetdError(
      'config',
      `--log-outputs ${output}: ${messageOf(error)}: expected stderr, stdout or the path of a file in an existing directory`,
      { cause: error },
    );
  }
}

/** Maximum size of the lines that wait for a slow reader or a full disk, in characters. */
const MAX_PENDING = 4 << 20;
const FIRST_RETRY_MS = 10;
const MAX_RETRY_MS = 1_000;
/** How long the exit may wait for the reader of a full pipe, in milliseconds. */
const MAX_EXIT_MS = 1_000;

/**
 * Writes lines to a file descriptor without blocking. Never fails: a log that can't be written must not end the daemon.
 * While the disk is full or the reader of a pipe is stalled, lines wait; those beyond the limit are lost, which the log
 * says afterwards. Once the reader of a pipe has gone, everything is discarded.
 */
export class LineWriter {
  readonly #fd: number;
  /** Called for the first of several failed writes. */
  readonly #failed: (error: Error) => void;
  #pending: string[] = [];
  #length = 0;
  #lost = 0;
  /** What is being written, or is to be written again. */
  #batch: Buffer = Buffer.alloc(0);
  /** `waiting`: for the next attempt after an error. */
  #state: 'idle' | 'writing' | 'waiting' | 'closed' = 'idle';
  #hasFailed = false;
  #retryMs = FIRST_RETRY_MS;

  constructor(fd: number, failed: (error: Error) => void = () => undefined) {
    this.#fd = fd;
    this.#failed = failed;
  }

  write(line: string): void {
    if (this.#state === 'closed') return;
    if (this.#length + line.length > MAX_PENDING) {
      this.#lost++;
      return;
    }
    this.#pending.push(line);
    this.#length += line.length;
    if (this.#state === 'idle') this.#next();
  }

  /** Writes what is left when the process exits. Gives up on an error, and on a reader that doesn't read. */
  end(): void {
    if (this.#state === 'closed') return;
    const until = Date.now() + MAX_EXIT_MS;
    const rest = this.#take();
    // A batch that is being written can't be taken back; writing it again would repeat its lines.
    let left = this.#state === 'writing' ? rest : Buffer.concat([this.#batch, rest]);
    this.#state = 'closed';
    while (left.length > 0) {
      try {
        left = left.subarray(writeSync(this.#fd, left));
      } catch (error) {
        if (systemCode(error) !== 'EAGAIN' || Date.now() > until) return;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FIRST_RETRY_MS);
      }
    }
  }

  #take(): Buffer {
    if (this.#lost > 0) this.#pending.push(`${this.#lost} lines of the log were lost\n`);
    const taken = Buffer.from(this.#pending.join(''));
    this.#pending = [];
    this.#length = 0;
    this.#lost = 0;
    return taken;
  }

  #next(): void {
    if (this.#state === 'closed') return;
    if (this.#batch.length === 0) this.#batch = this.#take();
    if (this.#batch.length === 0) {
      this.#state = 'idle';
      return;
    }
    this.#state = 'writing';
    write(this.#fd, this.#batch, (error, written) => {
      if (error !== null) {
        this.#recover(error);
        return;
      }
      this.#retryMs = FIRST_RETRY_MS;
      this.#hasFailed = false;
      this.#batch = this.#batch.subarray(written);
      this.#next();
    });
  }

  #recover(error: Error): void {
    const code = systemCode(error);
    if (code === 'EPIPE') this.#state = 'closed';
    if (this.#state === 'closed') return;
    // A pipe that is full for the moment is no failure.
    if (code !== 'EAGAIN' && !this.#hasFailed) {
      this.#hasFailed = true;
      this.#failed(error);
    }
    this.#state = 'waiting';
    setTimeout(() => this.#next(), this.#retryMs).unref();
    this.#retryMs = Math.min(2 * this.#retryMs, MAX_RETRY_MS);
  }
}
