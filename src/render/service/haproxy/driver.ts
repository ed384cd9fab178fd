import type { StartInspector } from '../check/inspector.js';
import type { Driver } from '../driver.js';
import type { Host } from '../host.js';
import { recipeDriver } from '../recipe-driver.js';
import { findSocketConflicts } from './socket-conflict.js';
import { haproxyStrategy } from './strategy.js';
import { readHaproxyWarnings } from './warnings.js';

/** `socket` is the one to use if the command line names no master socket. */
export function haproxyDriver(socket: string, host: Host, inspector: StartInspector): Driver {
  const recipe = recipeDriver(host, inspector);
  const strategy = haproxyStrategy(socket, host);
  return {
    locate: (spec) => Promise.resolve(spec),
    readWarnings: readHaproxyWarnings,
    proofStrategy: (spec) => (spec.proof.type === 'haproxy' ? strategy : recipe.proofStrategy(spec)),

    async analyze(change, signal) {
      const { files, main, mayUpdate } = change;
      const analysis = await recipe.analyze(change, signal);
      if (main === undefined) return analysis;
      const conflicts = await findSocketConflicts(files, main, host).catch(() => new Map<string, string>());
      const method = mayUpdate
        ? await strategy.planUpdate(files, main, signal)
        : {
            reloadCause:
              "an earlier change wasn't completed, so the state of the running process isn't known",
          };
      return { ...analysis, conflicts, ...method };
    },
  };
}
