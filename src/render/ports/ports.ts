import type { RunCommand } from '../../command/types.js';
import type { RolloutTurns } from '../../fleet/types.js';
import type { Clock } from '../../io/clock.js';
import type { Log } from '../../io/log.js';
import type { Memory } from '../../io/memory.js';
import type { Random } from '../../io/random.js';
import type { isWorldReadable } from '../../sensitive/world-readable.js';
import type { Services } from '../../service/types.js';
import type { Resolver } from '../../template/lookups.js';
import type { Engine, TemplateDisk } from '../../template/types.js';
import type { Accounts } from './accounts.js';
import type { RenderFiles } from './files.js';

/** What the renderer needs from outside. */
export interface RenderPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** Without it, the memory of a render isn't limited. */
  readonly memory?: Memory;
  readonly log: Log;
  readonly files: RenderFiles;
  readonly isWorldReadable: typeof isWorldReadable;
  readonly accounts: Accounts;
  readonly resolver: Resolver;
  readonly run: RunCommand;
  readonly services: Services;
  /** Undefined if other hosts can't be asked, as in a one-shot run: rollouts then have no effect. */
  readonly turns?: RolloutTurns | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  /**
   * Returns the template language for a file extension such as `.hbs`, loaded on first use; undefined if there is
   * none. It reads from `disk`, or else from the host's disk.
   */
  engine(extension: string, disk?: TemplateDisk): Promise<Engine | undefined>;
}
