import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import type { Options } from 'execa';

export interface Spawned {
  /** Its `pid` is undefined if it couldn't be started. */
  readonly child: ChildProcess;
  /** Resolves with the system's error in that case. */
  readonly failure: () => Promise<unknown>;
}

/** Starts a process with exactly the variables of `options.env`. Throws for invalid arguments. */
export type Spawn = (argv: readonly string[], options: Options) => Spawned;

/** execa's timeouts and its cleanup signal only the child, so the callers do that for the process group instead. */
const COMMON: Options = { reject: false, extendEnv: false, cleanup: false, forceKillAfterDelay: false };

/** The one way to start a user's program. Loads execa on demand, because that takes 60 ms and many runs need no command. */
export async function loadSpawn(): Promise<Spawn> {
  const { execa } = await import('execa');
  return ([program = '', ...args], options) => {
    let created: ChildProcess | undefined;
    const onCreated = (message: unknown): void => {
      created = (message as { readonly process: ChildProcess }).process;
    };
    subscribe('child_process', onCreated);
    try {
      const child = execa(program, args, { ...options, ...COMMON });
      return { child, failure: async () => (await child).cause };
    } catch (error) {
      if (created === undefined || created.pid !== undefined) throw error;
      // If descriptors have run out, execa 9.6 throws a TypeError of its own and doesn't listen for the child's `error`
      // event, which would crash this thread.
      const event = once(created, 'error');
      return { child: created, failure: async () => (await event)[0] };
    } finally {
      unsubscribe('child_process', onCreated);
    }
  };
}
