/** Programs that have this process's standard streams, so that their output is that of the container or the terminal. */
import { constants } from 'node:os';
import { messageOf, systemCode } from '../errors.ts';
import { type Clock, withTimeout } from '../io/clock.ts';
import { inheritedEnvironment } from './environment.ts';
import { killAfter, type ProcessSet, processGroup } from './process-group.ts';
import { processTree } from './process-tree.ts';
import { crlfScript } from './script.ts';
import { argvOf } from './shell.ts';
import { loadSpawn, type Spawn, type SpawnSettings } from './spawn.ts';
import type { CommandSpec } from './types.ts';
import { signalAtExit } from './watchdog.ts';

const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT', 'SIGQUIT'];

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

/** A program, and the processes that it starts. They are killed if this process exits before `terminate` has ended. */
export interface Child {
  /** Undefined if it couldn't be started. */
  readonly pid: number | undefined;
  /** Resolves when the child exits; processes that it started may still run. */
  readonly exited: Promise<ChildExit>;
  /** SIGTERM, SIGINT and SIGQUIT reach all of the processes, and any other signal only the child. */
  signal(signal: NodeJS.Signals): void;
  /**
   * Sends `signal` to all of the processes, and SIGKILL to those that remain after `graceMs`. Resolves with whether that
   * was needed. Without `signal`, they get SIGTERM unless they have been asked to stop already.
   */
  terminate(graceMs: number, signal?: NodeJS.Signals): Promise<boolean>;
}

export type StartChild = (command: CommandSpec) => Child;

interface ChildOptions {
  /** The child stays in this process's group: it can then open /dev/tty, and gets Ctrl-C directly. */
  readonly sharesTerminal?: boolean;
  /** What the child's group, or the child if it has none, gets when this process is killed. By default, it keeps running. */
  readonly orphanSignal?: NodeJS.Signals;
}

/** By default, each child leads its own session and process group, so a terminal's signals reach it only through this process. */
export async function loadChildStarter(
  clock: Clock,
  { sharesTerminal = false, orphanSignal }: ChildOptions = {},
): Promise<StartChild> {
  const spawn = await loadSpawn();
  return (command) => {
    const started = start(spawn, command, { detached: !sharesTerminal, env: inheritedEnvironment() });
    const { pid, exited, hasExited } = started;
    if (pid === undefined) return { pid, exited, signal: () => {}, terminate: async () => false };
    const child = control(started, sharesTerminal ? processTree(pid, hasExited) : processGroup(pid), clock);
    if (orphanSignal === undefined) return child;
    const cancel = signalAtExit(spawn, sharesTerminal ? pid : -pid, orphanSignal);
    return { ...child, terminate: (...args) => child.terminate(...args).finally(cancel) };
  };
}

/** Runs a program as a shell does in the foreground, with the variables `added`. Never rejects. */
export async function runInForeground(
  command: CommandSpec,
  added: Readonly<Record<string, string>>,
  stdin: 'inherit' | 'ignore' = 'inherit',
): Promise<ChildExit> {
  return start(await loadSpawn(), command, {
    stdio: [stdin, 'inherit', 'inherit'],
    env: { ...inheritedEnvironment(), ...added },
  }).exited;
}

/** A shell's exit code: 127 for not found, 126 for not executable, 128 plus the number of a signal. */
export function shellExitCode(exit: ChildExit): number {
  if (exit.exitCode !== undefined) return exit.exitCode;
  if (exit.signal !== undefined) return 128 + constants.signals[exit.signal];
  return exit.code === 'ENOENT' ? 127 : 126;
}

/** Whether a signal has ended a child. Shells, Java and HAProxy then exit with 128 plus its number. */
export function isEndedBy(signal: NodeJS.Signals, exit: ChildExit): boolean {
  return shellExitCode(exit) === shellExitCode({ signal });
}

/** Such as `exit 1` or `killed by SIGKILL`. */
export function describeChildExit(exit: ChildExit): string {
  return exit.failure ?? (exit.signal === undefined ? `exit ${exit.exitCode}` : `killed by ${exit.signal}`);
}

/** A process by itself. */
interface Started extends Omit<Child, 'terminate'> {
  readonly hasExited: () => boolean;
}

function start(spawn: Spawn, command: CommandSpec, options: SpawnSettings): Started {
  const argv = argvOf(command);
  const notStarted = (cause: Promise<unknown>): Started => ({
    pid: undefined,
    exited: cause.then((error) => ({
      failure: `can't run ${argv[0]}: ${crlfScript(argv)?.error ?? messageOf(error)}`,
      code: systemCode(error) ?? '',
    })),
    signal: () => {},
    hasExited: () => true,
  });
  try {
    const { child, failure } = spawn(argv, { stdio: 'inherit', ...options });
    if (child.pid === undefined) return notStarted(failure());
    return {
      pid: child.pid,
      exited: new Promise((resolve) => {
        // As in run.ts, a signal without a name passes for the exit code 0.
        child.once('exit', (code, signal) => resolve(signal === null ? { exitCode: code ?? 0 } : { signal }));
      }),
      signal: (signal) => void child.kill(signal),
      hasExited: () => (child.exitCode ?? child.signalCode) !== null,
    };
  } catch (error) {
    return notStarted(Promise.resolve(error));
  }
}

function control({ pid, exited, signal: signalChild }: Started, all: ProcessSet, clock: Clock): Child {
  let isAskedToStop = false;
  const stop = (signal: NodeJS.Signals): void => {
    isAskedToStop = true;
    all.signal(signal);
  };
  // Only SIGKILL skips the listener.
  const kill = (): void => all.signal('SIGKILL');
  process.on('exit', kill);
  return {
    pid,
    exited,
    signal: (signal) => (STOP_SIGNALS.includes(signal) ? stop(signal) : signalChild(signal)),
    async terminate(graceMs, signal) {
      const deadlineMs = clock.monotonicMs() + graceMs;
      // Many programs take a second signal for a request to exit at once.
      if (signal !== undefined || !isAskedToStop) stop(signal ?? 'SIGTERM');
      // This is cheaper than looking for the other processes.
      await withTimeout(clock, graceMs, exited);
      const isKilled = await killAfter(all, deadlineMs - clock.monotonicMs(), clock);
      process.off('exit', kill);
      return isKilled;
    },
  };
}
