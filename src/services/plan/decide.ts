/** Decides whether a change takes a runtime update, a reload, a restart or a start of its service. */
import type { RuntimeUpdate, StartupSettings } from '../drivers/driver.ts';
import type { NotRunning, ProcessLookup } from '../process/find.ts';
import type { Unit } from '../process/systemd.ts';
import type { ServiceChange } from '../types.ts';

export interface ServiceFacts {
  readonly lookup: ProcessLookup;
  /** Whether the service keeps crashing, and confetd is able to restart it. */
  readonly isCrashLooping: boolean;
  /** See {@link isMeantToRun}. */
  readonly shouldRun: boolean;
  /** Whether this is the rollback of a change that has restarted the service. */
  readonly undoesRestart: boolean;
  /** Whether the recipe knows no other way than a restart for one of the files. */
  readonly hasRestartRole: boolean;
  /** The states of the startup settings of the files that have `allow_restart`. */
  readonly restartable: readonly StartupSettings['state'][];
  /** See `Analysis`. */
  readonly update: RuntimeUpdate | undefined;
  readonly isReloadSafe: boolean;
}

export type Action =
  /** Change the running process. If that fails, reload it. */
  | { readonly type: 'update'; readonly update: RuntimeUpdate }
  | { readonly type: 'reload'; readonly isSafe: boolean }
  | { readonly type: 'restart'; readonly isCrashLooping: boolean }
  /** `exitCause` says why the service has exited, if the lookup doesn't show that. */
  | { readonly type: 'start'; readonly lookup: NotRunning; readonly exitCause?: string }
  /** Do nothing: the service was stopped on purpose, or systemd doesn't say whether it runs. */
  | { readonly type: 'none'; readonly lookup: Exclude<ProcessLookup, { state: 'running' | 'oneshot' }> };

export function decide(facts: ServiceFacts): Action {
  const { lookup, isCrashLooping, update } = facts;
  switch (lookup.state) {
    case 'unknown':
      return { type: 'none', lookup };
    case 'crashed':
    case 'stopped':
      return decideWithoutProcess(lookup, facts.shouldRun);
    default:
      // The process of a crash loop will exit because of the files that it was started with. After a reload, that exit
      // would be attributed to the new files, which are probably the correction.
      if (isCrashLooping || needsRestart(facts)) return { type: 'restart', isCrashLooping };
      return update ? { type: 'update', update } : { type: 'reload', isSafe: facts.isReloadSafe };
  }
}

/**
 * Starts a service that has crashed, but not one that may have been stopped on purpose. A service with a socket unit is
 * started too: otherwise its first client would find out whether the files are valid, when it is too late for a rollback.
 */
export function decideWithoutProcess(
  lookup: NotRunning,
  shouldRun: boolean,
): Extract<Action, { type: 'start' | 'none' }> {
  const starts = !appearsStopped(lookup) || shouldRun || lookup.unit?.sockets !== undefined;
  return { type: starts ? 'start' : 'none', lookup };
}

/**
 * Whether a service is meant to run even if it appears to be stopped, as when a change has made it exit. A retry by hand
 * and a rollback also start a service whose crash can't be told from a stop.
 */
export function isMeantToRun(
  lookup: ProcessLookup,
  { hasCrashed, wasStopped }: { readonly hasCrashed: boolean; readonly wasStopped?: boolean | undefined },
  { purpose, isRestarting, isRequested }: Pick<ServiceChange, 'purpose' | 'isRestarting' | 'isRequested'>,
): boolean {
  const recovers = isRequested === true || (purpose === 'rollback' && wasStopped !== true);
  return hasCrashed || isRestarting === true || (recovers && lookup.state === 'crashed');
}

/** Whether a service is down, and nothing shows that it has crashed. */
export function appearsStopped(lookup: ProcessLookup): boolean {
  return lookup.state === 'stopped' || (lookup.state === 'crashed' && lookup.mayBeStopped === true);
}

/** Whether a change leaves the service down: it was stopped on purpose, or has crashed and its unit is disabled. */
export function staysStopped(action: Action): boolean {
  if (action.type !== 'start') return action.type === 'none' && action.lookup.state !== 'unknown';
  const { state, unit } = action.lookup;
  if (unit === undefined || (state === 'stopped' && unit.sockets !== undefined)) return false;
  return isDisabledByOperator(unit, { purpose: 'change' });
}

/**
 * Whether the operator wants a unit without a process to stay down. After a crash, a unit remains `failed` even if it
 * is stopped, so only `disabled` shows that. But a disabled unit may have been started by hand: if systemd is
 * restarting it, or the files that are being rolled back have just crashed it, it is meant to run.
 */
export function isDisabledByOperator(
  { state, disabledAs }: Unit,
  { purpose, isResumed }: Pick<ServiceChange, 'purpose' | 'isResumed'>,
): boolean {
  const wasRunning = state === 'activating' || (purpose === 'rollback' && isResumed !== true);
  return disabledAs === 'masked' || (disabledAs === 'disabled' && !wasRunning);
}

/** When the recipe's check has to run: before the action, while the service reloads, or only if an update fails. */
export function timeOfCheck(action: Action): 'before' | 'beside' | 'fallback' {
  if (action.type === 'reload') return action.isSafe ? 'beside' : 'before';
  return action.type === 'update' && !action.update.needsCheck && !action.update.isLikelyToFail
    ? 'fallback'
    : 'before';
}

function needsRestart({ undoesRestart, hasRestartRole, restartable }: ServiceFacts): boolean {
  return undoesRestart || hasRestartRole || restartable.some((state) => state !== 'same');
}
