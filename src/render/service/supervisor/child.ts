import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { givenEnvironment, systemCode } from '../../../lib/index.js';
import type { Clock } from '../../../lib/io/index.js';
import { withChildStartLock } from '../../../lib/node/index.js';
import type { CommandSpec } from '../../../lib/subprocess/index.js';
import { killProcessGroup } from '../../../lib/subprocess/index.js';

/** How a child exited. */
export type ChildExit =
  | { readonly exitCode: number; readonly signal?: undefined; readonly failure?: undefined }
  | { readonly signal: NodeJS.Signals; readonly exitCode?: undefined; readonly failure?: undefined }
  /** The child couldn't be started. `failure` is a message, and `code` the system's error code. */
  | {
      readonly failure: string;
      readonly code: string;
      readonly exitCode?: undefined;
      readonly signal?: undefined;
    };

export interface ExecChild {
  readonly pid: number | undefined;
  /** Resolves when the child exits; processes that it started may still run. */
  readonly exited: Promise<ChildExit>;
  /** Sends a signal to the child only; does nothing if it has exited. */
  signal(signal: NodeJS.Signals): void;
  /** Terminates the remaining processes of the child's group: SIGTERM, and SIGKILL after `graceMs`. */
  killProcessGroup(graceMs: number): Promise<void>;
}

export type StartChild = (command: CommandSpec) => ExecChild;

/**
 * Starts children that inherit this process's standard streams, so that their output is the container's output. Each
 * child leads its own session and process group: a signal from a terminal reaches it only once, through this process,
 * and the whole group can be terminated.
 */
export function childStarter(clock: Clock): StartChild {
  return (command): ExecChild => {
    const [program = '', ...args] = typeof command === 'string' ? ['/bin/sh', '-c', command] : command;
    const child = withChildStartLock(() =>
      spawn(program, args, { stdio: 'inherit', detached: true, env: givenEnvironment() }),
    );
    const exited = new Promise<ChildExit>((resolve) => {
      child.once('error', (error) => {
        resolve({ failure: `can't run ${program}: ${error.message}`, code: systemCode(error) ?? '' });
      });
      child.once('exit', (exitCode, signal) => {
        resolve(signal === null ? { exitCode: exitCode ?? 0 } : { signal });
      });
    });
    return {
      pid: child.pid,
      exited,
      signal: (signal) => void child.kill(signal),
      killProcessGroup: async (graceMs) => {
        if (child.pid !== undefined) await killProcessGroup(child.pid, graceMs, clock);
      },
    };
  };
}

/**
 * Converts an exit to a shell's exit code: 127 for not found, 126 for not executable, 128 plus the number of a signal.
 */
export function shellExitCode(exit: ChildExit): number {
  if (exit.exitCode !== undefined) return exit.exitCode;
  if (exit.signal !== undefined) return 128 + constants.signals[exit.signal];
  return exit.code === 'ENOENT' ? 127 : 126;
}
