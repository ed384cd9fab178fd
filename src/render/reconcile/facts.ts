/** Collects the facts about a file and its service, which `assess` in `model/` judges. */

import { assumedConfigOf, BLIND_CHECK } from '../confdir/index.js';
import { isRedefined, type ManagedFile } from '../desired/index.js';
import {
  type FileFacts,
  isEdited,
  type Reason,
  type RenderOptions,
  type ServiceFacts,
  type Warning,
} from '../model/index.js';
import { skippedProgram } from './commands/output.js';
import type { Schedule } from './reports.js';

export type FactOptions = Pick<RenderOptions, 'syncOnly' | 'skipsUnavailable'>;

export function factsOfFile(
  file: ManagedFile,
  { isDebouncing, isJustSwapped, deferral, dueReload, loop }: Schedule,
  options: FactOptions,
): FileFacts {
  const { reason, reloadFailure, finished, pendingRevision, running, resource, destination } = file;
  const record = file.record.value;
  const isPending = file.isSuperseded || finished === undefined || (pendingRevision ?? running) !== undefined;
  const waiting: Reason = { code: isDebouncing ? 'Debouncing' : 'Applying' };
  return {
    dest: resource.dest,
    record,
    result: reason,
    causeRevision: file.history.failedCause?.revision ?? 0,
    matchedRevision: file.matchedRevision,
    hasPausedEdit: reason?.code === 'Paused' && isRedefined(file.definition, record.applied),
    pending: isPending ? (deferral?.code === 'Applying' ? waiting : (deferral ?? waiting)) : undefined,
    // After a restart, a saved failure applies until the first attempt has ended.
    isSuperseded: file.isSuperseded && finished !== undefined,
    isJustSwapped,
    sha256: destination.isOverdue ? undefined : destination.disk?.sha256,
    edit: editOf(file),
    hasReloadCmd: resource.service === undefined && resource.reloadCmd !== undefined,
    loadedRevision: file.loadedSha256 === record.applied?.sha256 ? file.written?.revision : undefined,
    reloadFailure,
    dueReload,
    loop,
    warnings: [...file.warnings, ...warningsOfChecks(file, options)],
  };
}

export function factsOfService(
  { resource }: ManagedFile,
  { condition }: Schedule,
  { syncOnly, skipsUnavailable }: FactOptions,
): ServiceFacts | undefined {
  if (resource.service === undefined || condition === undefined || syncOnly) return undefined;
  const { id, name } = resource.service;
  return { ...condition, id, name, assumedConfig: assumedConfigOf(resource), isOptional: skipsUnavailable };
}

/** Says how the file on disk differs from the applied one, as of the latest look at it. */
export function editOf({
  resource: { dest, absent, onDrift },
  record,
  hasOutageEdit,
  destination: { last, isOverdue },
}: ManagedFile): Reason | undefined {
  if (absent || record.value.applied === undefined) return undefined;
  if (last?.is === 'Unreadable') return last.reason;
  // A file whose scan has timed out isn't up to date, because it may have been edited since it was last seen.
  if (isOverdue) {
    const detail = `${dest} can't be read: its file system is slow or doesn't respond`;
    return { code: 'WriteFailed', errno: 'ETIMEDOUT', detail };
  }
  if (last === undefined) return undefined;
  const exists = last.disk.sha256 !== '';
  const attributes = exists ? last.attributes : [];
  const hasOtherContent = isEdited(record.value, last.disk);
  if (attributes.length === 0 && !hasOtherContent) return undefined;
  const content = exists ? `${dest} has other content than it should` : `${dest} doesn't exist`;
  const differences = hasOtherContent ? [...attributes, content] : attributes;
  const detail = differences.join(', ');
  if (hasOutageEdit) return { code: 'Modified', detail, isOfOutage: true };
  return { code: 'Modified', detail, awaitsRepair: onDrift === 'repair' };
}

/** The checks that haven't examined the file in place. */
function warningsOfChecks(
  { resource: { checkCmd, verifyCmd, blindCheckCmd }, record }: ManagedFile,
  { syncOnly, skipsUnavailable }: FactOptions,
): readonly Warning[] {
  const { check, verify } = record.value;
  const program = (checkCmd && skippedProgram(check)) || (verifyCmd && skippedProgram(verify));
  const skipped = { code: 'CheckSkipped', ...(skipsUnavailable && { isExpected: true as const }) } as const;
  const warnings: Warning[] = [];
  if (syncOnly && (checkCmd ?? verifyCmd) !== undefined) warnings.push(skipped);
  else if (program) warnings.push({ ...skipped, program });
  if (blindCheckCmd !== undefined) warnings.push({ code: 'CheckBlind', detail: BLIND_CHECK });
  return warnings;
}
