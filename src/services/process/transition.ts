/** Recognizes a service that somebody is starting, stopping or upgrading. Until it has settled, it gives no verdict on a file. */
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import type { ServiceSpec } from '../types.ts';
import type { ProcessLookup, Running } from './find.ts';
import { describeUnit, isRunByUnit, type Unit } from './systemd.ts';

/** An `ExecStartPre=` that has run for this long may be waiting for confetd, as `confetctl wait` does. */
const MAX_START_PRE_MS = 10_000;

/** A lookup that says nothing about the service yet. `reason` is a sentence such as `nginx.service is activating`. */
export function inTransition(reason: string, isStop = false): ProcessLookup {
  return { state: 'unknown', reason, isTransition: true, isStop };
}

export function describeStop({ pid }: ProcessInfo): string {
  return `its process ${pid} is stopping, and waits for open connections`;
}

export function isInStop(lookup: ProcessLookup): boolean {
  return lookup.state === 'unknown' && lookup.isStop === true;
}

export function isInTransition(lookup: ProcessLookup): boolean {
  return lookup.state === 'unknown' && lookup.isTransition === true;
}

/**
 * Corrects a lookup by the state of the service's unit. A start that is only queued leaves the unit `inactive`, so it counts
 * as stopped: at a boot, it waits for confetd.
 */
export async function byUnitState(
  lookup: ProcessLookup,
  unit: Unit,
  os: OperatingSystem,
): Promise<ProcessLookup> {
  if (unit.state !== 'activating' && unit.state !== 'deactivating') return lookup;
  const hasProcess = lookup.state === 'running';
  // systemd is restarting a service that has crashed.
  if (unit.state === 'activating' && !hasProcess && (unit.isAwaitingRestart || unit.restarts)) return lookup;
  if (!(await mayWaitForConfetd(unit, os)))
    return inTransition(describeUnit(unit), unit.state === 'deactivating');
  // A main process that is started later reads the files that are in place then.
  return hasProcess ? lookup : { state: 'stopped', reason: describeUnit(unit), unit, exitedPid: undefined };
}

/** Whether the main process is still starting, and has yet to install the handler for its reload signal. */
export async function isInitializing(
  { reload, pidFile, reloadTimeoutMs }: ServiceSpec,
  { main, hasPidFile }: Running,
  { processes }: OperatingSystem,
): Promise<boolean> {
  if (typeof reload !== 'object' || !('signal' in reload)) return false;
  if (await processes.handles(main.pid, reload.signal)) return false;
  // Unless its PID file is still to come, only its age tells such a process from one that doesn't know the signal.
  return (pidFile !== undefined && !hasPidFile) || (await processes.ageMs(main)) < reloadTimeoutMs;
}

async function mayWaitForConfetd(
  { name, startPrePid }: Unit,
  { processes, files }: OperatingSystem,
): Promise<boolean> {
  if (await isRunByUnit(name, files)) return true;
  const command = startPrePid === undefined ? undefined : await processes.find(startPrePid);
  return command !== undefined && (await processes.ageMs(command)) > MAX_START_PRE_MS;
}
