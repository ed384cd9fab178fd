import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { systemCode } from '../../../lib/index.js';
import type { Clock } from '../../../lib/io/index.js';
import { withChildStartLock } from '../../../lib/node/index.js';
import { killProcessGroup } from '../../../lib/subprocess/index.js';
import type { ChildExit, ExecChild, StartChild } from './settings.js';

/**
 * Starts children that inherit this process's standard streams, so that their output is the container's output. Each
 * child leads its own session and process group: a signal from a terminal reaches it only once, through this process,
 * and the whole group can be ended.
 */
export function childStarter(clock: Clock): StartChild {
  return (command): ExecChild => {
    const [program = '', ...args] = typeof command === 'string' ? ['/bin/sh', '-c', command] : command;
    const child = withChildStartLock(() => spawn(program, args, { stdio: 'inherit', detached: true }));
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
 * The exit code for an end, as in a shell: 127 for not found, 126 for not executable, 128 plus the number of a signal.
 */
export function shellExitCode(end: ChildExit): number {
  if (end.exitCode !== undefined) return end.exitCode;
  if (end.signal !== undefined) return 128 + constants.signals[end.signal];
  return end.code === 'ENOENT' ? 127 : 126;
}
