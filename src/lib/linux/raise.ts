import { libc } from './libc.ts';

/**
 * Sends this process a signal whose default action is to terminate it. The kernel never takes that action for process 1,
 * not even for SIGKILL, so process 1 exits with the code that a shell reports for the signal.
 */
export function raise(signal: NodeJS.Signals): void {
  if (process.pid === 1 && !isHandled(signal)) exitBecauseOf(signal);
  process.kill(process.pid, signal);
}

/** Takes the default action of a signal that has arrived, unless it has a listener other than this function. */
export function raiseUnlessHandled(signal: NodeJS.Signals): void {
  if (!isHandled(signal)) raise(signal);
}

/** Whether a listener other than `own` replaces the default action of a signal. */
export function isHandled(signal: NodeJS.Signals, own?: NodeJS.SignalsListener): boolean {
  return process.listeners(signal).some((listener) => listener !== raiseUnlessHandled && listener !== own);
}

/** Like a signal, and unlike `process.exit()`, _exit(2) doesn't wait for a thread that is blocked in a system call. */
function exitBecauseOf(signal: NodeJS.Signals): void {
  const exitCode = 128 + process.getBuiltinModule('node:os').constants.signals[signal];
  try {
    libc._exit(exitCode);
  } finally {
    // koffi couldn't be loaded.
    process.exit(exitCode);
  }
}
