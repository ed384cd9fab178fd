import type { Clock } from '../../../lib/io/index.js';
import {
  type ResourceStatus,
  type RunningCommand,
  RunningCommand_Kind,
} from '../../../proto/generated/render.js';
import type { Health } from '../../service/index.js';
import type { Reason, Warning } from '../core/reasons.js';
import { stateOf } from '../core/status.js';
import type { ManagedFile } from '../file/managed-file.js';
import { encodeStatus } from './encode.js';
import { encodeCommand, encodeService } from './encode-records.js';
import type { Schedule } from './reports.js';
import { crashOf, serviceWarning } from './service-reasons.js';

/** What the status of a file depends on, apart from the file. */
export interface StatusInput extends Schedule {
  /** Of the newest keys. */
  readonly revision: number;
  /** The error that keeps the current version of its resource from being used; '' if there is none. */
  readonly configError: string;
  readonly sensitive: boolean;
  readonly syncOnly: boolean;
}

/** The status of a file, as shown by `render status`. */
export function statusOf(file: ManagedFile, input: StatusInput, clock: Clock): ResourceStatus {
  const { resource, condition, history, dest } = file;
  const { revision, configError, sensitive, syncOnly, health, loop, retryAtMs } = input;
  const { applied, check, reload, service, dueReload } = file.record.value;
  const warnings = [
    ...file.warnings,
    dueReload !== undefined || stateOf(file.reason) === 'Pending' ? loop : undefined,
    ...changeWarnings(file, health, syncOnly),
  ];
  // Nothing that it reads has changed since its render, so the file matches the newest revision.
  const isCurrent = condition.is === 'UpToDate' && file.pendingRevision === undefined;
  const status = {
    reason: problemOf(file, health) ?? pendingReason(file, input),
    warnings: warnings.filter((warning) => warning !== undefined),
    appliedRevision: isCurrent ? revision : condition.revision || (applied?.revision ?? 0),
    retryAt:
      retryAtMs === undefined ? undefined : clock.wallMs() + Math.max(0, retryAtMs - clock.monotonicMs()),
  };
  return {
    name: resource.name,
    src: resource.src,
    dest,
    subtrees: [...resource.subtrees],
    status: encodeStatus(status, dest),
    wantedRevision: revision,
    configError,
    sensitive,
    ...history.totals,
    drifts: file.drift.count,
    check: check && encodeCommand(check),
    reload: reload && encodeCommand(reload),
    service: service && encodeService(service),
    running: runningCommand(file, clock),
    reloadDue: dueReload !== undefined,
    lines: history.lines,
    cause: file.reason === undefined || stateOf(file.reason) === 'Pending' ? undefined : history.blamed,
  };
}

/** Why a file has failed, or is blocked or paused; undefined if it is none of these. */
export function problemOf(file: ManagedFile, health: Health | undefined): Reason | undefined {
  const { reason, reloadFailure, resource, history } = file;
  const crash = health && resource.service && crashOf(resource.service.name, health);
  if (reason === undefined)
    return reloadFailure?.code === 'NotInForce' ? (crash ?? reloadFailure) : (reloadFailure ?? crash);
  if (stateOf(reason) !== 'Pending') return withCause(reason, reloadFailure);
  // After a restart, the saved failure applies until the first attempt has ended.
  return history.isEmpty ? reloadFailure : undefined;
}

/** Adds that the service doesn't run with the restored file either, for as long as that is so. */
export function withCause(reason: Reason, reloadFailure: Reason | undefined): Reason {
  const isRestored = reason.code === 'ServiceRejected' && reason.rolledBack;
  return isRestored && (reloadFailure?.code === 'ServiceFailed' || reloadFailure?.code === 'NotInForce')
    ? { ...reason, cause: reloadFailure }
    : reason;
}

/** What wasn't confirmed about the file in place: its check, and that its service has loaded it. */
export function changeWarnings(
  { resource, record }: ManagedFile,
  health: Health | undefined,
  syncOnly: boolean,
): readonly Warning[] {
  const { checkCmd, verifyCmd, service } = resource;
  const { check, verify } = record.value;
  const skipped = (checkCmd && check?.skipped) || (verifyCmd && verify?.skipped);
  const warnings: (Warning | undefined)[] = [
    service && serviceWarning(service.name, record.value.service, health),
  ];
  if (syncOnly && (checkCmd ?? verifyCmd) !== undefined) warnings.unshift({ code: 'CheckSkipped' });
  else if (skipped) warnings.unshift({ code: 'CheckSkipped', program: skipped.program });
  return warnings.filter((warning) => warning !== undefined);
}

function pendingReason(file: ManagedFile, { isDebouncing, syncOnly }: StatusInput): Reason | undefined {
  const { reason, pendingRevision, history, record } = file;
  if (reason !== undefined && reason.code !== 'Applying') return reason;
  if (
    (reason ?? pendingRevision ?? history.running ?? (syncOnly ? undefined : record.value.dueReload)) ===
    undefined
  )
    return undefined;
  return { code: isDebouncing ? 'Debouncing' : 'Applying' };
}

function runningCommand(
  { history: { running }, resource }: ManagedFile,
  clock: Clock,
): RunningCommand | undefined {
  if (running === undefined) return undefined;
  const { CHECK, VERIFY, RELOAD, SERVICE } = RunningCommand_Kind;
  const kinds = { check: CHECK, verify: VERIFY, reload: resource.service === undefined ? RELOAD : SERVICE };
  return { kind: kinds[running.kind], durationMs: clock.monotonicMs() - running.sinceMs };
}
