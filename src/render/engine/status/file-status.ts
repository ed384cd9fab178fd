import type { Clock } from '../../../lib/io/index.js';
import {
  type ResourceStatus,
  type RunningCommand,
  RunningCommand_Kind,
} from '../../../proto/generated/render.js';
import type { Health } from '../../service/index.js';
import { skippedProgram } from '../commands/output.js';
import { isEdited } from '../core/loaded.js';
import type { Reason, Warning } from '../core/reasons.js';
import { type FileFacts, reasonOfFile, stateOf } from '../core/status.js';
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
  const { resource, history, dest } = file;
  const { revision, configError, sensitive, syncOnly, health, loop, retryAtMs, dueReload } = input;
  const { applied, check, reload, service } = file.record.value;
  const reason = reasonOfFile(factsOf(file, input));
  const warnings = [
    ...file.warnings,
    dueReload !== undefined || stateOf(reason) === 'Pending' ? loop : undefined,
    ...changeWarnings(file, health, syncOnly),
  ];
  // Nothing that it reads has changed since its render, so the file matches the newest revision.
  const isCurrent =
    file.finished !== undefined && (file.reason ?? file.pendingRevision) === undefined && !file.isSuperseded;
  const status = {
    reason,
    warnings: warnings.filter((warning) => warning !== undefined),
    appliedRevision: isCurrent ? revision : file.matchedRevision || (applied?.revision ?? 0),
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
    cause: file.reason === undefined || file.isSuperseded ? undefined : history.blamed,
  };
}

/** Collects what `reasonOfFile` derives the status from. */
export function factsOf(
  file: ManagedFile,
  { isDebouncing, deferral, dueReload, health }: Schedule,
): FileFacts {
  const { reason, reloadFailure, finished, pendingRevision, history, resource } = file;
  // After a restart, a saved failure applies until the first attempt has ended.
  const isSuperseded = file.isSuperseded && finished !== undefined;
  const isPending =
    file.isSuperseded || finished === undefined || (pendingRevision ?? history.running) !== undefined;
  const waiting: Reason = { code: isDebouncing ? 'Debouncing' : 'Applying' };
  return {
    result: reason,
    pending: isPending ? (deferral?.code === 'Applying' ? waiting : (deferral ?? waiting)) : undefined,
    isSuperseded,
    edit: editOf(file),
    reloadFailure,
    crash: health && resource.service && crashOf(resource.service.name, health),
    dueReload,
  };
}

/**
 * The edit that keeps a file that has matched its keys from counting as applied. A `reload_cmd` that exits with 0 is a
 * success even if it moves or rewrites the file, as in confd.
 */
export function editBeforeLoad({ resource }: ManagedFile, { edit }: FileFacts): Reason | undefined {
  return resource.service === undefined && resource.reloadCmd !== undefined ? undefined : edit;
}

function editOf({
  resource: { dest, absent, onDrift },
  record,
  destination: { last },
}: ManagedFile): Reason | undefined {
  if (last === undefined || absent || record.value.applied === undefined) return undefined;
  if (last.is === 'Unreadable') return last.reason;
  const content =
    last.disk.sha256 === '' ? `${dest} doesn't exist` : `${dest} has other content than it should`;
  const differences = [
    ...(last.disk.sha256 === '' ? [] : last.attributes),
    ...(isEdited(record.value, last.disk) ? [content] : []),
  ];
  if (differences.length === 0) return undefined;
  return { code: 'Modified', detail: differences.join(', '), awaitsRepair: onDrift === 'repair' };
}

/** What wasn't confirmed about the file in place: its check, and that its service has loaded it. */
export function changeWarnings(
  { resource, record }: ManagedFile,
  health: Health | undefined,
  syncOnly: boolean,
): readonly Warning[] {
  const { checkCmd, verifyCmd, service } = resource;
  const { check, verify } = record.value;
  const skipped = (checkCmd && skippedProgram(check)) || (verifyCmd && skippedProgram(verify));
  const warnings: (Warning | undefined)[] = [
    service && serviceWarning(service.name, record.value.service, health),
  ];
  if (syncOnly && (checkCmd ?? verifyCmd) !== undefined) warnings.unshift({ code: 'CheckSkipped' });
  else if (skipped) warnings.unshift({ code: 'CheckSkipped', program: skipped });
  return warnings.filter((warning) => warning !== undefined);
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
