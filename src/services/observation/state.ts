/** What confetd remembers of a service from one change to the next, and the lookups of its process that use that. */
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { findMainProcess, type NotRunning, type ProcessLookup } from '../process/find.ts';
import type { SocketHolders } from '../process/holders.ts';
import { ifAlive } from '../process/tree.ts';
import type { ServiceResult, ServiceSpec } from '../types.ts';
import type { OldWorkers } from './old-workers.ts';
import type { UnprovenBackends } from './unproven-backends.ts';

export interface ServiceState {
  /** The main process when it was last seen. */
  lastMain: ProcessInfo | undefined;
  pidBeforeChange?: number;
  /** What the recipe's `before_reload_cmd` has noted before the last change, for its rollback. */
  notesBeforeChange?: string | undefined;
  /** Whether the service exited because of a change, although it appears to have been stopped on purpose. */
  hasCrashed: boolean;
  /**
   * Whether systemd didn't know the main process when the change began, as with Apache and a piped log. systemd then
   * misses the exit code, and the unit is `inactive` after a crash, just as after a stop.
   */
  lacksMainPid?: boolean;
  /** Whether the service was already down before the last change, so that its rollback must not start it. */
  wasStopped?: boolean;
  /** Whether the last change needed a restart, in which case its rollback needs one too. */
  wasRestarted: boolean;
  /** Whether a probe of the last activation has failed while the service was neither stopping nor down. */
  hasFailedProbe?: boolean;
  /** Ports that were in use before the last change, on the host or in the container of the service. */
  portsBeforeChange: ReadonlySet<number>;
  readonly oldWorkers: OldWorkers;
  readonly holders: SocketHolders;
  readonly backends: UnprovenBackends;
  /** The `StaleHolders.id` for which a change has last waited in vain. */
  lastingHolder?: string;
  /**
   * Whether the last reload was verified and kept the main process. If not, a low pressure doesn't show that reloads
   * are cheap: a reload_cmd that restarts the service leaves no workers behind.
   */
  reloadsInPlace: boolean;
  /** Identifies the main process during whose life confetd has last reset systemd's start limit for a reload command. */
  startLimitResetFor?: string;
}

export interface TrackedService {
  readonly spec: ServiceSpec;
  readonly os: OperatingSystem;
  readonly state: ServiceState;
  readonly signal: AbortSignal;
}

export function findCurrent({ spec, os, state, signal }: TrackedService): Promise<ProcessLookup> {
  return findMainProcess(spec, os, state.lastMain, signal);
}

/** Returns `lastMain` if it still runs, and otherwise looks for the process that has replaced it. */
export async function findAgain(service: TrackedService, lastMain: ProcessInfo): Promise<ProcessLookup> {
  const main = await ifAlive(lastMain, service.os.processes);
  return main === undefined ? findCurrent(service) : { state: 'running', main, hasPidFile: false };
}

/**
 * Classifies a failure: either the service rejected its files, or it was stopped on purpose in the meantime. Remembers
 * in `state` whether the files have made it exit.
 *
 * `hadPidFile` is true if the service had a PID file after it had loaded the files; the file's removal then indicates
 * a clean stop. During a reload it indicates nothing, because some services, such as sshd, also remove their PID file
 * when they exit on a bad configuration.
 */
export function rejectedOrStopped(
  state: ServiceState,
  lookup: ProcessLookup,
  result: ServiceResult,
  hadPidFile = false,
): ServiceResult {
  const isUnitReliable = state.lacksMainPid !== true;
  const appearsStopped = lookup.state === 'stopped' && isUnitReliable;
  if (appearsStopped && (lookup.unit === undefined ? hadPidFile : lookup.unit.state === 'inactive'))
    return { ...result, status: 'stopped', reason: describeStopped(lookup) };
  state.hasCrashed = isUnitReliable ? appearsStopped : isNotRunning(lookup);
  return { ...result, status: 'rejected' };
}

export function mainProcess(lookup: ProcessLookup): ProcessInfo | undefined {
  return lookup.state === 'running' ? lookup.main : undefined;
}

export function isRunning({ status }: ServiceResult): boolean {
  return status === 'active' || status === 'unverified';
}

export function isNotRunning(lookup: ProcessLookup): lookup is NotRunning {
  return lookup.state === 'crashed' || lookup.state === 'stopped';
}

/**
 * Uses the past tense, because the status shows this reason until the next change, even if the service has been started
 * since.
 */
export function describeStopped({ reason }: NotRunning): string {
  return `it wasn't running when the file changed: ${reason}`;
}
