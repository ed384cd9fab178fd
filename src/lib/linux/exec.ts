import { constants as files } from 'node:fs';
import { constants } from 'node:os';
import { systemError } from '../errors.ts';
import { errnoName, libc } from './libc.ts';

// fcntl(2) and signal(2)
const F_SETFD = 2;
const F_GETFL = 3;
const F_SETFL = 4;
const SIG_DFL = null;

const STANDARD_STREAMS = [0, 1, 2];
const IGNORED_BY_NODE = ['SIGPIPE', 'SIGXFSZ'] as const;

export interface ExecOptions {
  /** The name by which the program knows itself; by default the first word of the command. */
  readonly argv0?: string;
  /** Descriptors that stay open, besides the standard streams. */
  readonly keptDescriptors?: readonly number[];
}

/**
 * Replaces this process with a program, which is searched for in PATH, as `exec` does in a shell. Output that is still
 * buffered is lost. Returns only if the program can't be run, with the error.
 *
 * `process.execve` is no alternative: it is experimental, searches no PATH, and keeps only the standard streams.
 */
export function exec(command: readonly string[], options: ExecOptions = {}): unknown {
  try {
    return callExecvp(command, options);
  } catch (error) {
    // Without /proc, the executable can't load koffi.
    return error;
  }
}

function callExecvp(
  [program = '', ...args]: readonly string[],
  { argv0 = program, keptDescriptors = [] }: ExecOptions,
): Error {
  const { fcntl, signal, execvp } = libc;
  // The program would inherit what Node.js has changed: its writes to a full pipe would fail, and a closed pipe
  // wouldn't end it.
  for (const descriptor of [...STANDARD_STREAMS, ...keptDescriptors]) {
    fcntl(descriptor, F_SETFD, 'int', 0);
    fcntl(descriptor, F_SETFL, 'int', fcntl(descriptor, F_GETFL) & ~files.O_NONBLOCK);
  }
  for (const name of IGNORED_BY_NODE) signal(constants.signals[name], SIG_DFL);
  execvp(program, [argv0, ...args, null]);
  return systemError(errnoName(), `can't run ${program}`);
}
