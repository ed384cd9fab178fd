import type { Health, Master } from '../service/index.js';
import type { Reason, Warning } from './reasons/table.js';
import type { FileRecord, ServiceAnswer, ServiceRecord } from './record.js';
import type { ChangeFacts } from './types.js';

/** Undefined if the service has loaded its files, or is known not to have. */
export function activationWarning(
  service: string,
  { status, reason: detail }: Pick<ServiceAnswer, 'status' | 'reason'>,
): Warning | undefined {
  if (status === 'stopped') return { code: 'NotRunning', service, detail };
  return status === 'unverified' ? { code: 'Unverified', service, detail } : undefined;
}

/** For a change that a stopped service gets although it has rejected the one before. */
export function rejectionWarning({ rejection, isGone, isRepair }: ChangeFacts): Warning | undefined {
  if (rejection === undefined || isRepair) return undefined;
  const cause = isGone === true ? 'the last good file is gone, so this one' : 'this file';
  const detail = `${cause} was written while it is stopped. It has rejected the previous change, and may not start with this file`;
  return { code: 'Unverified', service: rejection.service, detail };
}

export function crashOf(
  service: string,
  { status, reason: detail, needsOperator }: Health,
): Reason | undefined {
  return status === 'crashed'
    ? { code: 'ServiceCrashed', service, detail, ...(needsOperator && { needsOperator }) }
    : undefined;
}

/**
 * What is left open about a file that is in place. The service's current health takes precedence over what it did at
 * the last change: one that was stopped then has read the file if it runs now.
 */
export function serviceWarning(
  service: string,
  last: ServiceRecord | undefined,
  health: Health | undefined,
): Warning | undefined {
  const atChange = last && activationWarning(service, last.restored ?? last);
  switch (health?.status) {
    case undefined:
      return atChange;
    case 'running':
      return atChange?.code === 'Unverified' ? atChange : undefined;
    case 'stopped':
      if (atChange?.code === 'NotRunning') return atChange;
      return { code: 'NotRunning', service, detail: `it isn't running: ${health.reason}` };
    case 'unknown':
      return atChange ?? { code: 'Unverified', service, detail: health.reason };
    case 'crashed':
      return undefined;
  }
}

/**
 * Whether the processes that run now may have missed the file in place, so that its reload is due again. A master that is
 * older than the file's activation, and isn't the one that got it, has other files. That happens when an upgrade of nginx's
 * binary is abandoned.
 */
export function hasMissedFile(
  { service, notInEffect }: Pick<FileRecord, 'service' | 'notInEffect'>,
  { status, main, oldMaster }: Health,
): boolean {
  if (service === undefined || (status !== 'running' && status !== 'stopped')) return false;
  // The file has waited for a transition to end, or for other processes to leave a main process that is now gone.
  if (notInEffect?.cause === 'transition') return true;
  if (notInEffect?.cause === 'holder' && notInEffect.process !== main?.process) return true;
  // A file that was refused before the service saw it is no evidence of anything.
  if ((service.restored ?? service).status === 'rejected') return false;
  const isOlder = ({ process, startedAt }: Master): boolean =>
    process !== service.process && startedAt < service.beganAt;
  // The activation itself has dealt with the workers that an old master had at the time.
  const hasReturned =
    oldMaster !== undefined && oldMaster.workersStartedAt > service.at && isOlder(oldMaster);
  return hasReturned || (main !== undefined && isOlder(main));
}
