// The pipes that are a command's standard streams. Node.js would give it sockets instead, which can't be opened by name:
// nginx, whose log is /dev/stdout in its container image, would fail every check, and `cat /dev/stdin` would read nothing.

import { spawn } from 'node:child_process';
import { closeSync, constants, fchownSync, readSync } from 'node:fs';
import { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { attempt } from '../attempt.ts';
import { defer } from '../defer.ts';
import { errnoName, libc } from '../linux/libc.ts';
import { searchPath } from './environment.ts';

// pipe2(2) and fcntl(2)
const O_CLOEXEC = 0o2000000;
const F_SETFL = 4;

const READ_BYTES = 64 * 1024;
/** A pipe holds at most 1 MiB (pipe(7)). The limit matters if a background process fills it as fast as it is read. */
const MAX_FINAL_READS = 16;

/** Returns the read end and the write end, which children don't inherit. Throws if descriptors have run out. */
function createPipe(): readonly [number, number] {
  const ends = new Int32Array(2);
  // macOS has no pipe2, but there a child inherits only the descriptors that it is given.
  const result = process.platform === 'darwin' ? libc.pipe(ends) : libc.pipe2(ends, O_CLOEXEC);
  if (result !== 0) throw new Error(`pipe2: ${errnoName()}`);
  const [readEnd = -1, writeEnd = -1] = ends;
  return [readEnd, writeEnd];
}

type Owner = { readonly uid: number; readonly gid: number };

/** Lets a command of another account open a pipe by name. Needs root. */
function changeOwner(end: number, { uid, gid }: Owner): void {
  // Without CAP_CHOWN, the command can still use the descriptors that it inherits.
  attempt(() => fchownSync(end, uid, gid));
}

/** The pipe that is a command's standard input. */
export class InputPipe {
  readonly #readEnd: number;
  readonly #writer: Socket;
  #source: Readable | undefined;

  /**
   * Throws if descriptors have run out. Call {@link connect} once, and {@link close} at the end. `owner` is the command's
   * account, if that isn't the account of this process.
   */
  constructor(owner: Owner | undefined) {
    const [readEnd, writeEnd] = createPipe();
    if (owner !== undefined) changeOwner(readEnd, owner);
    this.#readEnd = readEnd;
    // A command may exit without reading its input.
    this.#writer = new Socket({ fd: writeEnd, readable: false, writable: true }).on('error', () => {});
  }

  /** What the input has thrown, if it has. */
  get error(): Error | undefined {
    return this.#source?.errored ?? undefined;
  }

  /** Passes the read end to `start`, which starts the command, and then closes this process's copy of it. */
  connect<T>(start: (readEnd: number) => T): T {
    using _ = defer(() => closeSync(this.#readEnd));
    return start(this.#readEnd);
  }

  /** Writes the whole input with backpressure, and then closes the pipe. */
  write(input: Iterable<string>): void {
    this.#source = Readable.from(input).on('error', () => this.close());
    this.#source.pipe(this.#writer);
  }

  /** Discards the input that hasn't been written yet. */
  close(): void {
    this.#writer.destroy();
  }
}

/** The pipe that is a command's standard output and standard error. */
export class OutputPipe {
  readonly #readEnd: number;
  readonly #writeEnd: number;
  readonly #reader: Socket;
  readonly #onOutput: (chunk: Buffer) => void;

  /** Throws if descriptors have run out. Call {@link connect} once, and {@link close} at the end. */
  constructor(onOutput: (chunk: Buffer) => void) {
    this.#onOutput = onOutput;
    [this.#readEnd, this.#writeEnd] = createPipe();
    this.#reader = new Socket({ fd: this.#readEnd, readable: true, writable: false });
    // A read error ends the output, not the command.
    this.#reader.on('data', onOutput).on('error', () => {});
  }

  /** Lets a command of another account open the pipe by name. Needs root. */
  giveTo(owner: Owner): void {
    changeOwner(this.#writeEnd, owner);
  }

  /** Passes the write end to `start`, which starts the command, and then closes this process's copy of it. */
  connect<T>(start: (writeEnd: number) => T): T {
    using _ = defer(() => closeSync(this.#writeEnd));
    return start(this.#writeEnd);
  }

  /** Delivers the rest of the output of a command that has exited. Later output of its background processes is discarded. */
  close(): void {
    if (this.#drain() === 'closed' || this.#startSink()) this.#reader.destroy();
    else {
      // `cat` didn't start, so this process keeps reading for the background processes. The failed spawn has made the
      // descriptor blocking.
      libc.fcntl(this.#readEnd, F_SETFL, 'int', constants.O_NONBLOCK);
      this.#reader.off('data', this.#onOutput).resume().unref();
    }
  }

  /** Everything that the command has written is in the pipe by now, so there is nothing to wait for. */
  #drain(): 'closed' | 'open' {
    if (this.#reader.destroyed) return 'closed';
    // Emits what the stream has buffered, which comes first.
    while (this.#reader.read() !== null);
    const buffer = Buffer.allocUnsafe(READ_BYTES);
    for (let reads = 0; reads <= MAX_FINAL_READS; reads++) {
      let length: number;
      try {
        length = readSync(this.#readEnd, buffer);
      } catch {
        // EAGAIN: the pipe is empty, and a process still has the write end.
        break;
      }
      if (length === 0) return 'closed';
      this.#onOutput(Buffer.from(buffer.subarray(0, length)));
    }
    return 'open';
  }

  /**
   * Hands the read end to a `cat` that writes to /dev/null. It outlives this process and exits with the last writer, which
   * would otherwise be killed by SIGPIPE at its first line after confetd has exited. Returns whether it has started.
   */
  #startSink(): boolean {
    try {
      const sink = spawn('cat', {
        stdio: [this.#readEnd, 'ignore', 'ignore'],
        detached: true,
        cwd: '/',
        env: { PATH: searchPath(process.env.PATH) },
      });
      sink.on('error', () => {}).unref();
      return sink.pid !== undefined;
    } catch {
      return false;
    }
  }
}
