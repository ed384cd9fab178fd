import { blockingDisk, completeFiles, makeTemporaryDirectory, rootFileSystem } from '../../lib/fs/index.ts';
import { givenEnvironment } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import { NodeMemory, NodeRandom } from '../../lib/node/index.ts';
import { commandRunner } from '../../lib/subprocess/index.ts';
import {
  hostAccounts,
  isolatedFiles,
  isWorldReadable,
  NodeLocks,
  type RenderDeps,
} from '../../render/index.ts';
import {
  importGoTemplateEngine,
  importHandlebarsEngine,
  importHelpers,
  nodeResolver,
} from '../../templates/index.ts';
import { initialUmask } from './umask.ts';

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
    root: rootFileSystem(),
    completeFiles,
    makeTemporaryDirectory,
    createLocks: (lockLog) => new NodeLocks(lockLog),
    isWorldReadable,
    umask: initialUmask(),
    accounts: hostAccounts,
    resolver: nodeResolver,
    run,
    env: givenEnvironment(),
    loadHelpers: async (texts, timeoutMs) => new (await importHelpers()).Helpers(texts, timeoutMs),
    engine: async (extension, disk) => {
      if (extension.toLowerCase() === '.hbs') {
        const { HandlebarsEngine } = await importHandlebarsEngine();
        return new HandlebarsEngine(disk ?? blockingDisk);
      }
      if (extension.toLowerCase() === '.handlebars') return undefined;
      // As in confd, the extension doesn't matter: `src = "haproxy.cfg"` is a Go template too.
      const { GoTemplateEngine } = await importGoTemplateEngine();
      if (disk !== undefined) return new GoTemplateEngine(disk);
      return new GoTemplateEngine(blockingDisk, { realPath: (path) => files.resolve(path) });
    },
  };
}
