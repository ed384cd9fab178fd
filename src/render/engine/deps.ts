import type { Clock, Log, Memory, Random } from '../../lib/io/index.js';
import type { RunCommand } from '../../lib/subprocess/index.js';
import type { Resource } from '../confdir/index.js';
import type { Services } from '../service/index.js';
import type { Resolver, TemplateDisk, TemplateEngine } from '../template/index.js';
import type { RolloutSlots } from './controller/rollout-slots.js';
import type { Accounts } from './disk/accounts.js';
import type { RenderFiles } from './disk/files.js';

/** What the renderer needs from outside. */
export interface RenderDeps {
  readonly clock: Clock;
  readonly random: Random;
  /** Without it, the memory of a render isn't limited. */
  readonly memory?: Memory;
  readonly log: Log;
  readonly files: RenderFiles;
  /**
   * Whether every account may read the file at `dest`, or could if it were created with mode 0644. False if that can't
   * be found out. The directory `workspace` and those above it count as open to all.
   */
  readonly isWorldReadable: (dest: string, workspace: string) => Promise<boolean>;
  readonly accounts: Accounts;
  readonly resolver: Resolver;
  readonly run: RunCommand;
  readonly services: Services;
  /** Undefined if other hosts can't be asked, as in a one-shot run: rollouts then have no effect. */
  readonly slots?: RolloutSlots | undefined;
  /**
   * Runs the verify commands of files as if they had these contents, without a change to the host. An undefined content
   * removes the file. `failed` only if the commands pass there with the files that are in place; `unavailable` if they
   * don't, or if there is no sandbox. Never rejects.
   */
  readonly verifyInSandbox?:
    | ((
        files: readonly { readonly resource: Resource; readonly content: Buffer | undefined }[],
        signal: AbortSignal,
      ) => Promise<'passed' | 'failed' | 'unavailable'>)
    | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  /**
   * Returns the template language for a file extension such as `.hbs`, loaded on first use; undefined if there is
   * none. It reads from `disk`, or else from the host's disk.
   */
  engine(extension: string, disk?: TemplateDisk): Promise<TemplateEngine | undefined>;
}
