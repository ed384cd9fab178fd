import type { StatusStream } from '../../cli/index.ts';
import { raiseUnlessHandled } from '../../lib/linux/index.ts';

/** Clears the current line of the terminal. */
const CLEAR = '\r\u001b[2K';
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/**
 * Wraps a terminal so that the status line is cleared when a signal terminates the process; otherwise the shell's prompt
 * would follow it on the same line.
 */
export function statusStream(terminal: NodeJS.WriteStream): StatusStream {
  let hasListeners = false;
  const addListeners = (): void => {
    hasListeners = true;
    for (const signal of SIGNALS) {
      process.once(signal, () => {
        terminal.write(CLEAR);
        raiseUnlessHandled(signal);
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
      if (!hasListeners) addListeners();
      return terminal.write(text);
    },
  };
}
