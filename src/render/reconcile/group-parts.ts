import type { Clock } from '../../lib/io/index.js';
import type { Pauses, Sensitivity } from '../desired/index.js';
import type { ObserveDeps } from '../disk/index.js';
import type { Policy } from '../model/index.js';
import type { Activator } from './commands/activator.js';
import type { Checker } from './commands/checker.js';
import type { FailureWatch } from './failure-watch.js';
import type { GroupFiles } from './group-files.js';
import type { GroupRecords } from './group-records.js';
import type { GroupService } from './group-service.js';
import type { GroupWarnings } from './group-warnings.js';
import type { InclusionTracker } from './inclusion-tracker.js';
import type { ReconcileListener } from './listener.js';
import type { Pacing } from './pacing.js';
import type { GroupRollout } from './rollout/rollout.js';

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
