import { commandRunner } from '../../command/run.js';
import type { Clock } from '../../io/clock.js';
import type { Log } from '../../io/log.js';
import { NodeDisk } from '../../io/node/disk.js';
import { NodeMemory } from '../../io/node/memory.js';
import { NodeRandom } from '../../io/node/random.js';
import { fileAccounts } from '../../render/ports/accounts.js';
import { NodeRenderFiles } from '../../render/ports/node-files.js';
import type { RenderPorts } from '../../render/ports/ports.js';
import { isWorldReadable } from '../../sensitive/world-readable.js';
import { linuxHost } from '../../service/linux/host.js';
import { servicesOf } from '../../service/services.js';
import { nodeResolver } from '../../template/resolver.js';

/** The renderer's real ports on this machine. */
export function renderPorts(clock: Clock, log: Log): RenderPorts {
  const run = commandRunner(clock);
  const files = new NodeRenderFiles(clock, log);
  return {
    clock,
    random: new NodeRandom(),
    memory: new NodeMemory(),
    log,
    files,
    isWorldReadable,
    accounts: fileAccounts,
    resolver: nodeResolver,
    run,
    services: servicesOf(linuxHost(clock)),
    env: process.env,
    engine: async (extension, disk) => {
      if (extension === '.hbs') {
        const { HandlebarsEngine } = await import('../../template/engines/handlebars/engine.js');
        return new HandlebarsEngine(disk ?? new NodeDisk());
      }
      if (extension === '.handlebars') return undefined;
      // As in confd, the extension doesn't matter: `src = "haproxy.cfg"` is a Go template too.
      const { GoTemplateEngine } = await import('../../template/engines/gotemplate/engine.js');
      if (disk !== undefined) return new GoTemplateEngine(disk);
      return new GoTemplateEngine(new NodeDisk(), { realPath: (path) => files.resolve(path) });
    },
  };
}
