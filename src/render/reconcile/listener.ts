/** What the reconciler tells those who watch it. The status listens through this, and never changes what happens. */

import type { Mirror } from '../../backends/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { Resource } from '../confdir/index.ts';
import type { Evaluation, ManagedFile, WarningTopic } from '../desired/index.ts';
import type {
  Activity,
  CommandKind,
  Reason,
  Reload,
  RenderEvent,
  ShownWarning,
  Warning,
} from '../model/index.ts';
import type { Change } from './change.ts';
import type { GroupReport, ReportedGroup } from './reports.ts';

/** No method may throw. */
export interface ReconcileListener {
  emit(event: RenderEvent): void;
  /** Something has begun that may take a while. */
  activity(activity: Activity): void;
  onCommandEnded(kind: CommandKind, durationMs: number): void;
  /** A file has a warning that it didn't have before, or a problem that no result reports. */
  onWarning(file: ManagedFile, warning: Warning | Reason): void;
  /** A change of a file has brought a new warning of its service. */
  onServiceWarning(file: ManagedFile, warning: ShownWarning): void;
  onEvaluated(file: ManagedFile, evaluation: Readonly<Evaluation>): void;
  /** An existing file is about to be replaced for the first time, and was copied to `path`. */
  onTakeover(resource: Resource, path: string): void;
  /** `awaitsService`: a service with a recipe has yet to judge the file. */
  onSwapped(change: Change, awaitsService: boolean): void;
  onReloaded(files: readonly ManagedFile[], reload: Reload): void;
  /** `retryAtMs` returns the Clock.monotonicMs() of a file's next attempt, and `keys` the current keys. */
  onReconciled(
    group: ReportedGroup,
    report: GroupReport,
    retryAtMs: (file: ManagedFile) => number | undefined,
    keys: () => Mirror,
  ): void;
  /** The service was asked about a file that wasn't in effect. `file.notInEffect` has the answer. */
  onRechecked(file: ManagedFile): void;
  /** The service now includes a file that it didn't. */
  onIncluded(file: ManagedFile): void;
}

/** Sets the warning of a file on a topic, or clears it. The listener learns of each warning once. */
export function setWarning(
  file: ManagedFile,
  topic: WarningTopic,
  warning: Warning | undefined,
  listener: Pick<ReconcileListener, 'onWarning'>,
): void {
  if (file.setWarning(topic, warning) && warning !== undefined) listener.onWarning(file, warning);
}

/** Runs a command for files, which count as pending until it ends. */
export async function whileRunning<T>(
  kind: CommandKind,
  files: readonly ManagedFile[],
  {
    clock,
    listener,
  }: { readonly clock: Clock; readonly listener: Pick<ReconcileListener, 'activity' | 'onCommandEnded'> },
  run: () => Promise<T>,
): Promise<T> {
  const running = { kind, sinceMs: clock.monotonicMs() };
  listener.activity({ type: 'command', kind, dests: files.map(({ dest }) => dest) });
  for (const file of files) file.onCommand(running);
  try {
    return await run();
  } finally {
    for (const file of files) file.onCommand(undefined);
    listener.onCommandEnded(kind, clock.monotonicMs() - running.sinceMs);
  }
}
