import type { Clock, Log } from '../../lib/io/index.js';
import { blockingDisk, NodeMemory, NodeRandom } from '../../lib/node/index.js';
import { commandRunner } from '../../lib/subprocess/index.js';
import type { RenderDeps } from '../../render/index.js';
import { hostAccounts, isolatedFiles, isWorldReadable } from '../../render/index.js';
import { nodeResolver } from '../../render/template/index.js';

/** The renderer's dependencies other than services, whose code a short run loads only if it needs it. */
export function fileDeps(clock: Clock, log: Log): Omit<RenderDeps, 'services'> {
  const run = commandRunner(clock);
  const files = isolatedFiles(clock, log);
  return {
    clock,
    random: new NodeRandom(),
    memory: new NodeMemory(),
    log,
    files,
    isWorldReadable,
    accounts: hostAccounts,
    resolver: nodeResolver,
    run,
    // Each render of an item copies the environment, which is slow for process.env itself.
    env: { ...process.env },
    engine: async (extension, disk) => {
      if (extension === '.hbs') {
        // biome-ignore lint/style/noRestrictedImports: loads only this file, on demand
        const { HandlebarsEngine } = await import('../../render/template/engines/handlebars/engine.js');
        return new HandlebarsEngine(disk ?? blockingDisk);
      }
      if (extension === '.handlebars') return undefined;
      // As in confd, the extension doesn't matter: `src = "haproxy.cfg"` is a Go template too.
      // biome-ignore lint/style/noRestrictedImports: loads only this file, on demand
      const { GoTemplateEngine } = await import('../../render/template/engines/gotemplate/engine.js');
      if (disk !== undefined) return new GoTemplateEngine(disk);
      return new GoTemplateEngine(blockingDisk, { realPath: (path) => files.resolve(path) });
    },
  };
}
