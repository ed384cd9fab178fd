import type { Health } from '../service/index.js';
import type { Reason, Warning } from './reasons.js';
import type { ServiceAnswer, ServiceRecord } from './record.js';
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

export function crashOf(service: string, { status, reason: detail }: Health): Reason | undefined {
  return status === 'crashed' ? { code: 'ServiceCrashed', service, detail } : undefined;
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
      return { code: 'NotRunning', service, detail: health.reason };
    case 'unknown':
      return atChange ?? { code: 'Unverified', service, detail: health.reason };
    case 'crashed':
      return undefined;
  }
}
