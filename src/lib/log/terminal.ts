// Node.js writes to a terminal synchronously, so one whose output is suspended, as by Ctrl-S, would stop the process.

import { constants, fstatSync, openSync } from 'node:fs';
import { LineWriter } from './line-writer.ts';

/** By device, so that standard output and standard error keep their order on one terminal. */
const writers = new Map<number, LineWriter>();

/** Returns the writer for the terminal that a descriptor refers to. */
export function terminalWriter(fd: number): LineWriter {
  const device = fstatSync(fd).rdev;
  return writers.getOrInsertComputed(device, () => {
    const own = reopen(fd);
    const writer = new LineWriter(own ?? fd, undefined, { isNonBlocking: own !== undefined });
    process.on('exit', () => writer.end());
    return writer;
  });
}

/** Opens a terminal again in non-blocking mode. The given descriptor shares its mode with other processes. */
function reopen(fd: number): number | undefined {
  // The first path needs Linux, and is denied after `su` to another account.
  for (const path of [`/proc/self/fd/${fd}`, '/dev/tty']) {
    try {
      return openSync(path, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
    } catch {
      // Without either path, the writes wait in the thread pool.
    }
  }
  return undefined;
}

/**
 * Passes all writes to the standard streams that are a terminal through {@link terminalWriter}. That includes the
 * warnings of Node.js, and what worker threads print. Such a write never blocks and never fails.
 */
export function queueTerminalOutput(): void {
  for (const stream of [process.stdout, process.stderr]) {
    if (!stream.isTTY) continue;
    const writer = terminalWriter(stream.fd);
    stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
      writer.write(typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString());
      const callback = rest.at(-1);
      if (typeof callback === 'function') process.nextTick(callback);
      return true;
    };
  }
}
