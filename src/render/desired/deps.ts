import type { CompleteFiles } from '../../lib/fs/index.ts';
import type { Clock, Memory } from '../../lib/io/index.ts';
import type { Helpers, HelperTexts, Resolver, TemplateDisk, TemplateEngine } from '../../templates/index.ts';
import type { RenderFiles } from '../disk/index.ts';

/** What loading and rendering templates needs from the host. */
export interface DesiredDeps {
  readonly clock: Clock;
  /** Without it, the memory of a render isn't limited. */
  readonly memory?: Memory | undefined;
  readonly files: RenderFiles;
  /**
   * Whether every account may read the file at `dest`, or could if it were created with mode 0644. False if that can't
   * be found out. The directory `workspace` and those above it count as open to all.
   */
  readonly isWorldReadable: (dest: string, workspace: string) => Promise<boolean>;
  /** If it excludes other accounts, new sensitive files are private. Undefined counts as 022. */
  readonly umask?: number | undefined;
  readonly resolver: Resolver;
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
