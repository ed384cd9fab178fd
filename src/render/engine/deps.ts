import type { CompleteFiles } from '../../lib/fs/index.js';
import type { Clock, Log, Memory, Random } from '../../lib/io/index.js';
import type { RunCommand } from '../../lib/subprocess/index.js';
import type { Services } from '../service/index.js';
import type { Helpers, HelperTexts, Resolver, TemplateDisk, TemplateEngine } from '../template/index.js';
import type { RolloutSlots } from './controller/rollout-slots.js';
import type { Accounts } from './disk/accounts.js';
import type { RenderFiles } from './disk/files.js';
import type { HostLocks } from './disk/locks.js';

/** What the renderer needs from outside. */
export interface RenderDeps {
  readonly clock: Clock;
  readonly random: Random;
  /** Without it, the memory of a render isn't limited. */
  readonly memory?: Memory | undefined;
  readonly log: Log;
  readonly files: RenderFiles;
  /** Creates a directory that only this user can enter. Without it and a state directory, no edit is kept. */
  readonly makeTemporaryDirectory?: (prefix: string) => Promise<string>;
  /** Undefined if no other process can reach these files. */
  readonly createLocks?: (log: Log) => HostLocks;
  /**
   * Whether every account may read the file at `dest`, or could if it were created with mode 0644. False if that can't
   * be found out. The directory `workspace` and those above it count as open to all.
   */
  readonly isWorldReadable: (dest: string, workspace: string) => Promise<boolean>;
  readonly accounts: Accounts;
  readonly resolver: Resolver;
  readonly run: RunCommand;
  readonly services: Services;
  /** Undefined if other hosts can't be asked: rollouts then have no effect. */
  readonly slots?: RolloutSlots | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  /**
   * Returns the template language for a file extension such as `.hbs`, loaded on first use; undefined if there is
   * none. It reads from `disk`, or else from the host's disk.
   */
  engine(extension: string, disk?: TemplateDisk): Promise<TemplateEngine | undefined>;
  /** Runs files of helpers, each for at most `timeoutMs`. Without it, templates have only the built-in functions. */
  readonly loadHelpers?: (texts: HelperTexts, timeoutMs: number) => Promise<Helpers>;
  /** Keeps helpers from being loaded while they are being written. Undefined if `files` has no other writers. */
  readonly completeFiles?: Pick<CompleteFiles, 'read' | 'isBeingWritten'>;
}
