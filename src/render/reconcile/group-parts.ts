import type { Clock } from '../../lib/io/index.ts';
import type { Pauses, Sensitivity } from '../desired/index.ts';
import type { ObserveDeps } from '../disk/index.ts';
import type { Policy } from '../model/index.ts';
import type { Activator } from './commands/activator.ts';
import type { Checker } from './commands/checker.ts';
import type { FailureWatch } from './failure-watch.ts';
import type { GroupFiles } from './group-files.ts';
import type { GroupRecords } from './group-records.ts';
import type { GroupService } from './group-service.ts';
import type { GroupWarnings } from './group-warnings.ts';
import type { InclusionTracker } from './inclusion-tracker.ts';
import type { ReconcileListener } from './listener.ts';
import type { Pacing } from './pacing.ts';
import type { GroupRollout } from './rollout/rollout.ts';

/** What the steps of `apply.ts` work with. Each step names the parts that it uses. */
export interface GroupParts extends SharedParts {
  readonly managedFiles: GroupFiles;
  readonly records: GroupRecords;
  readonly service: GroupService;
  readonly rollout: GroupRollout;
  readonly pacing: Pacing;
  readonly warnings: GroupWarnings;
  readonly watch: FailureWatch;
  readonly inclusion: InclusionTracker;
}

/** The parts that all reload groups share. */
export interface SharedParts {
  /** See `RenderOptions.startsCommand`. */
  readonly startsCommand: boolean;
  readonly checker: Checker;
  readonly activator: Activator;
  readonly pauses: Pick<Pauses, 'reason'>;
  readonly sensitivity: Pick<Sensitivity, 'outputRedactor' | 'quoteRedactor'>;
  readonly listener: ReconcileListener;
  readonly disk: ObserveDeps & { readonly clock: Clock };
  readonly clock: Clock;
  readonly policy: Pick<Policy, 'runsCommands' | 'isDaemon' | 'isStateImplicit'>;
  /** Aborted when confetd begins to stop. */
  readonly stopping: AbortSignal;
}
