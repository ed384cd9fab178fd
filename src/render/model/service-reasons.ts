import { truncatedList } from '../../lib/text/index.ts';
import type { DownBackend, Health, Master, UnprovenBackend } from '../../services/index.ts';
import type { Reason, Warning } from './reasons/table.ts';
import type { FileRecord, ServiceAnswer } from './record.ts';
import type { ChangeFacts } from './types.ts';

const MAX_NAMED_BACKENDS = 3;

type Outcome = Pick<ServiceAnswer, 'status' | 'reason'>;

/** A reload that has succeeded counts as unverified for as long as a probe leaves a `warning`. */
export function withProbeWarning<Answer extends Outcome>(
  answer: Answer,
  warning: string | undefined,
): Answer {
  const isLoaded = answer.status === 'active' || answer.status === 'unverified';
  return isLoaded && warning !== undefined
    ? { ...answer, status: 'unverified', reason: `${answer.reason}, but ${warning}` }
    : answer;
}

/** Undefined if the service has loaded its files, or is known not to have. */
export function activationWarning(
  service: string,
  outcome: Outcome,
  probeWarning: string | undefined,
): Warning | undefined {
  const { status, reason: detail } = withProbeWarning(outcome, probeWarning);
  if (status === 'stopped') return { code: 'NotRunning', service, detail };
  return status === 'unverified' ? { code: 'Unverified', service, detail } : undefined;
}

/** Names the worst of the backends that have yet to pass a health check; undefined if there is none. */
export function backendWarning(service: string, backends: readonly UnprovenBackend[]): Warning | undefined {
  const worst = backends.find(({ state }) => state === 'failed') ?? backends[0];
  if (worst === undefined) return undefined;
  const { state, detail } = worst;
  return state === 'failed'
    ? { code: 'BackendDown', service, detail, isError: true }
    : { code: 'Unverified', service, detail };
}

/** Names those of the backends that are `down` for which no change answers; undefined if there is none. */
export function outageWarning(
  service: string,
  { unprovenBackends = [] }: Health,
  down: readonly DownBackend[],
): Warning | undefined {
  const names = down
    .filter(({ name }) => !unprovenBackends.some((one) => one.name === name))
    .map(({ name }) => `backend ${name}`);
  if (names.length === 0) return undefined;
  return {
    code: 'BackendDown',
    service,
    detail: `no server is up in ${truncatedList(names, MAX_NAMED_BACKENDS)}`,
  };
}

/** How the absence of a service is to be understood. */
export interface AbsenceHints {
  /** The service's main file, if confetd has chosen it. A service that seems stopped may run with another one. */
  readonly assumedConfig: string | undefined;
  /** Whether the files are meant to be tried without the service, as the samples of `--demo` are. */
  readonly isOptional: boolean;
}

export function notRunning(
  service: string,
  detail: string,
  { assumedConfig, isOptional }: AbsenceHints,
): Extract<Warning, { code: 'NotRunning' }> {
  const warning = { code: 'NotRunning', service, detail } as const;
  if (isOptional) return { ...warning, isExpected: true };
  return assumedConfig === undefined ? warning : { ...warning, assumedConfig };
}

/** For a change that a stopped service gets although it has rejected the one before. */
export function rejectionWarning({ rejection, isGone, isRepair }: ChangeFacts): Warning | undefined {
  if (rejection === undefined || isRepair) return undefined;
  const cause = isGone === true ? 'the last good file is gone, so this one' : 'this file';
  const detail = `${cause} was written while it is stopped. It didn't take the previous change, and may not start with this file`;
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
