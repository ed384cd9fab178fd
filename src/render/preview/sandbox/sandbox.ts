// Runs the services' checks on files that are only proposed: see docs/decisions/0018-checks-of-proposed-files.md.
import { messageOf } from '../../../lib/index.ts';
import { type CopiesDeps, runOnCopies } from './copies.ts';
import { runAtDestinations } from './destinations.ts';
import { runInNamespaces } from './namespaces.ts';
import type { Sandbox, SandboxOptions } from './types.ts';

/**
 * The best sandbox that this host allows. Unless the host is disposable, no destination is written, and no command runs as
 * root outside of namespaces. Never rejects.
 */
export function hostSandbox(deps: CopiesDeps, options: SandboxOptions, isDisposable = false): Sandbox {
  return async (files, commands, signal, readUntouched) => {
    try {
      const attempt = await runInNamespaces(deps, files, commands, options, signal);
      if ('results' in attempt) return attempt.results;
      if (isDisposable) return await runAtDestinations(deps, files, commands, signal);
      const all = [...files, ...((await readUntouched?.()) ?? [])];
      return await runOnCopies(deps, all, commands, attempt.unavailable, signal);
    } catch (error) {
      return commands.map(() => ({
        type: 'skipped',
        reason: `no sandbox could be made: ${messageOf(error)}`,
      }));
    }
  };
}
