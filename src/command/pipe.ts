import { execFile } from 'node:child_process';
import { closeSync, constants, existsSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { withChildStartLock } from '../io/node/child-start.js';

const { O_NONBLOCK, O_RDONLY, O_RDWR, O_WRONLY } = constants;
/** mkfifo takes as long as a small command, so it creates several at a time. */
const BATCH = 16;

export interface Pipe {
  readonly output: Socket;
  /** Descriptor for the child. */
  readonly input: number;
  /** Must be called when the child has started: the output ends when nobody has its input. */
  closeInput(): void;
}

/**
 * Creates pipes. Node.js gives its children sockets instead, which can't be opened by name: nginx, whose log is
 * /dev/stdout in its container image, would fail every check.
 */
export class Pipes {
  /** Descriptors of pipes that were never used. */
  readonly #spare: number[] = [];
  /** Resolves with false where there are no pipes: without mkfifo or /proc. */
  #filling: Promise<boolean> | undefined;

  async open(): Promise<Pipe | undefined> {
    while (this.#spare.length === 0) {
      this.#filling ??= this.#fill().catch(() => false);
      if (!(await this.#filling)) return undefined;
    }
    const pipe = this.#spare.pop();
    if (pipe === undefined) return undefined;
    if (this.#spare.length === 0) this.#filling = undefined;
    const path = `/proc/self/fd/${pipe}`;
    const output = new Socket({ fd: openSync(path, O_RDONLY | O_NONBLOCK), readable: true, writable: false });
    const input = openSync(path, O_WRONLY);
    closeSync(pipe);
    let isOpen = true;
    const closeInput = (): void => {
      if (isOpen) closeSync(input);
      isOpen = false;
    };
    return { output, input, closeInput };
  }

  async #fill(): Promise<boolean> {
    if (!existsSync('/proc/self/fd')) return false;
    const directory = mkdtempSync(join(tmpdir(), 'confetd-pipes-'));
    try {
      const paths = Array.from({ length: BATCH }, (_, at) => join(directory, String(at)));
      await withChildStartLock(() => promisify(execFile)('mkfifo', paths));
      this.#spare.push(...paths.map((path) => openSync(path, O_RDWR)));
      return true;
    } finally {
      // The descriptors remain usable.
      rmSync(directory, { recursive: true });
    }
  }
}
