import type { StatusStream } from '../../cli/index.js';

/** Clears the current line of the terminal. */
const CLEAR = '\r\u001b[2K';
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/**
 * Wraps a terminal so that the status line is cleared when a signal ends the process; otherwise the shell's prompt
 * would follow it on the same line.
 */
export function interruptible(terminal: NodeJS.WriteStream): StatusStream {
  let isWatched = false;
  const watch = (): void => {
    isWatched = true;
    for (const signal of SIGNALS) {
      process.once(signal, () => {
        terminal.write(CLEAR);
        // If there are other listeners, they end the process. Otherwise send the signal again for its default action.
        if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
      });
    }
  };
  return {
    get isTTY() {
      return terminal.isTTY;
    },
    get columns() {
      return terminal.columns;
    },
    write(text) {
      if (!isWatched) watch();
      return terminal.write(text);
    },
  };
}
