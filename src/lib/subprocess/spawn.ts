import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import type { Options } from 'execa';

/**
 * Starts a process. Its `pid` is undefined if that failed, and `failure` then resolves with the system's error. Throws for
 * invalid arguments.
 */
export type Spawn = (
  program: string,
  args: readonly string[],
  options: Options,
) => { readonly child: ChildProcess; readonly failure: () => Promise<unknown> };

/** Loads execa on demand, because that takes 60 ms and many runs need no command. */
export async function loadSpawn(): Promise<Spawn> {
  const { execa } = await import('execa');
  return (program, args, options) => {
    let created: ChildProcess | undefined;
    const onCreated = (message: unknown): void => {
      created = (message as { readonly process: ChildProcess }).process;
    };
    subscribe('child_process', onCreated);
    try {
      const child = execa(program, args, { ...options, reject: false });
      return { child, failure: async () => (await child).cause };
    } catch (error) {
      if (created === undefined || created.pid !== undefined) throw error;
      // If descriptors have run out, execa 9.6 throws a TypeError of its own and doesn't listen for the child's `error`
      // event, which would end this thread.
      const event = once(created, 'error');
      return { child: created, failure: async () => (await event)[0] };
    } finally {
      unsubscribe('child_process', onCreated);
    }
  };
}
