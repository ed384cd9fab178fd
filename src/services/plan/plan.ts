import type { Analysis, Driver, StartupSettings } from '../drivers/driver.ts';
import { compareCredential } from '../drivers/recipe/startup-settings.ts';
import type { ProcessLookup } from '../process/find.ts';
import { processKey } from '../process/tree.ts';
import { loadKey, planLoads } from '../recipe/roles.ts';
import type { FileChange, ServiceChange, ServiceSpec } from '../types.ts';
import { type Action, decide, isMeantToRun } from './decide.ts';

/** What is to be done about one change. `prepare` makes a plan, and `begin` reuses it unless the facts have changed. */
export interface Plan {
  /** Identifies the main process for which the plan holds; '' if there is none. */
  readonly process: string;
  /**
   * The files of the change. A `notInEffect` that names another process is dropped, because the current process has
   * read the file when it started.
   */
  readonly files: readonly FileChange[];
  readonly analysis: Analysis;
  /** By destination, how the settings that the service reads only at a start compare with those that it runs with. */
  readonly settings: ReadonlyMap<string, StartupSettings>;
  readonly action: Action;
}

/** The service as it is now, and what its last change has left behind. */
export interface ObservedService {
  readonly spec: ServiceSpec;
  readonly lookup: ProcessLookup;
  /** See `findCredentials`. */
  readonly credentials: ReadonlySet<string> | undefined;
  /** Whether the main process has started since the swap, or has yet to start. */
  readonly hasReadFiles: boolean;
  readonly isCrashLooping: boolean;
  readonly hasCrashed: boolean;
  readonly wasStopped?: boolean | undefined;
  readonly wasRestarted: boolean;
  readonly pidBeforeChange: number | undefined;
}

type PlannedChange = Pick<ServiceChange, 'files' | 'purpose' | 'isResumed' | 'isRestarting' | 'isRequested'>;

/** Plans a change. The analysis of an `earlier` plan is reused if it is for the same files and the same process. */
export async function planChange(
  driver: Driver,
  service: ObservedService,
  change: PlannedChange,
  earlier: Plan | undefined,
  signal: AbortSignal,
): Promise<Plan> {
  const { spec, lookup, credentials } = service;
  const main = lookup.state === 'running' ? lookup.main : undefined;
  const process = main === undefined ? '' : processKey(main);
  const files = change.files.map((file) =>
    file.notInEffect?.process === process ? file : { ...file, notInEffect: undefined },
  );
  const isRollback = change.purpose === 'rollback';
  const mayUpdate = !isRollback && change.isResumed !== true;
  const analysis =
    mayUpdate && earlier?.process === process && areSameFiles(earlier.files, files)
      ? earlier.analysis
      : await driver.analyze({ spec, files, main, mayUpdate }, signal);

  const settings = new Map<string, StartupSettings>(
    files.map((file) => {
      // A process that has outlived the rejected files has started with the restored ones.
      const isUnaffected = isRollback && (file.before === undefined || main?.pid === service.pidBeforeChange);
      const base = isUnaffected || service.hasReadFiles ? 'after' : 'before';
      const loaded = file.notInEffect?.settings ?? '';
      if (credentials === undefined) return [file.dest, { state: 'unknown', loaded, example: '' }];
      const compare = credentials.has(file.dest) ? compareCredential : analysis.startupSettings;
      return [file.dest, compare(file, base, loaded)];
    }),
  );
  const loads = planLoads(spec, files);
  // The driver's analysis covers only the recipe's main way of reloading. A role with another way rules out a runtime
  // update, and a reload before the check.
  const isPlain = mayUpdate && loads.every((load) => loadKey(load.spec) === loadKey(spec));
  const action = decide({
    lookup,
    isCrashLooping: service.isCrashLooping,
    shouldRun: isMeantToRun(lookup, service, change),
    undoesRestart: isRollback && service.wasRestarted,
    hasRestartRole: loads.some((load) => load.spec.reload === 'restart'),
    restartable: files.flatMap(
      ({ dest, allowsRestart }) => (allowsRestart && settings.get(dest)?.state) || [],
    ),
    // An update is valid only for the configuration that it was computed from. The caller makes sure that the service
    // still runs with that configuration, but only if the plan from before the swap had an update too.
    update:
      isPlain && (earlier === undefined || earlier.action.type === 'update') ? analysis.update : undefined,
    // Only a signal is safe before the check, because a reload_cmd may do anything, such as a restart.
    isReloadSafe:
      isPlain && analysis.isReloadSafe === true && typeof spec.reload === 'object' && 'signal' in spec.reload,
  });
  return { process, files, analysis, settings, action };
}

function areSameFiles(planned: readonly FileChange[], files: readonly FileChange[]): boolean {
  const byDest = new Map(planned.map((file) => [file.dest, file]));
  return (
    planned.length === files.length &&
    files.every(({ dest, role, before, after, isBeforeAssumed }) => {
      const other = byDest.get(dest);
      return (
        other !== undefined &&
        other.role === role &&
        other.before === before &&
        other.after === after &&
        other.isBeforeAssumed === isBeforeAssumed
      );
    })
  );
}
