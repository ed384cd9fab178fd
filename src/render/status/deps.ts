import type { Mirror } from '../../backends/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { KeyFeed, Loader, ManagedFile, Sensitivity } from '../desired/index.ts';
import type { RenderOptions, Situation } from '../model/index.ts';
import type { ReloadGroup } from '../reconcile/index.ts';
import type { Reporter } from './reporter.ts';
import type { WaitedFiles } from './waits.ts';

/** The parts of a daemon from which its status and its answers to waits are derived. */
export interface StatusDeps {
  readonly clock: Clock;
  readonly mirror: Pick<Mirror, 'withPrefix' | 'revision' | 'get'>;
  readonly feed: Pick<KeyFeed, 'loaded' | 'state' | 'covers'>;
  readonly loader: Pick<
    Loader,
    | 'configuration'
    | 'errors'
    | 'errorDelayingStart'
    | 'warnings'
    | 'parents'
    | 'pendingRevision'
    | 'isEmpty'
    | 'isIdle'
    | 'isCurrent'
  >;
  readonly controller: WaitedFiles & {
    retryAtMs(file: ManagedFile): number | undefined;
    unreadyFiles(): readonly ManagedFile[];
    readonly serviceGroups: Iterable<Pick<ReloadGroup, 'health' | 'managedFiles'>>;
  };
  readonly sensitivity: Pick<Sensitivity, 'isSensitive'>;
  readonly reporter: Pick<Reporter, 'emit' | 'meters' | 'onStartDelayed' | 'onStartDelayedByError'>;
  readonly options: Pick<RenderOptions, 'storeFlags' | 'resyncIntervalMs'>;
}

/** Bounds the skipped keys in the status, and the warnings about skipped items in the response to a wait. */
export const MAX_SKIPPED = 100;

export function situationOfFile(dest: string, { controller, options }: StatusDeps): Situation {
  const { storeFlags, resyncIntervalMs } = options;
  const file = controller.files.get(dest);
  const undos = file?.history.undo.undos;
  return { dest, isDaemon: true, storeFlags, resyncIntervalMs, undos, isNew: file?.hasNeverExisted };
}
