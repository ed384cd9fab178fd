import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import type { Options } from 'execa';

export interface Spawned {
  /** Its `pid` is undefined if it couldn't be started. */
  readonly child: ChildProcess;
  /** Resolves with the system's error in that case. */
  readonly failure: () => Promise<unknown>;
}

export type SpawnSettings = Options & SpawnOptions;

/** Starts a process with exactly the variables of `options.env`. Throws for invalid arguments. */
export type Spawn = (argv: readonly string[], options: SpawnSettings) => Spawned;

/** execa's timeouts and its cleanup signal only the child, so the callers do that for the process group instead. */
const COMMON = { reject: false, extendEnv: false, cleanup: false, forceKillAfterDelay: false } as const;

/** Loads execa on demand, because that takes 60 ms and many runs need no command. */
export async function loadSpawn(): Promise<Spawn> {
  const { execa } = await import('execa');
  return ([program = '', ...args], options) => {
    const subprocess = execa(program, args, { ...options, ...COMMON });
    return { child: subprocess.nodeChildProcess, failure: async () => (await subprocess).cause };
  };
}

/** For a process that lives only for its commands, and would spend more time on loading execa than on them. */
export const spawnWithoutExeca: Spawn = ([program = '', ...args], options) => {
  const child = spawn(program, args, options);
  const failure = new Promise((resolve) => child.on('error', resolve));
  return { child, failure: () => failure };
};
