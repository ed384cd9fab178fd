/** Collects the facts about a file and its service, which `assess` in `model/` judges. */

import { assumedConfigOf, BLIND_CHECK } from '../confdir/index.ts';
import { isRedefined, type ManagedFile } from '../desired/index.ts';
import {
  type FileFacts,
  isEdited,
  loadState,
  type Reason,
  type RenderOptions,
  type ServiceFacts,
  type Warning,
} from '../model/index.ts';
import { skippedProgram } from './commands/output.ts';
import type { Schedule } from './reports.ts';

export type FactOptions = Pick<RenderOptions, 'syncOnly' | 'skipsUnavailable'>;

export function factsOfFile(file: ManagedFile, schedule: Schedule, options: FactOptions): FileFacts {
  const { resource } = file;
  const record = file.record.value;
  const isLoaded = file.loadedSha256 !== undefined && file.loadedSha256 === record.applied?.sha256;
  return {
    dest: resource.dest,
    record,
    result: resultOf(file),
    work: workOf(file, schedule),
    disk: diskOf(file, schedule),
    load: loadState(file.reloadFailure, schedule.dueReload),
    matchedRevision: file.matchedRevision,
    hasReloadCmd: resource.service === undefined && resource.reloadCmd !== undefined,
    loadedRevision: isLoaded ? (file.written?.revision ?? 0) : undefined,
    loop: schedule.loop,
    warnings: [...file.warnings, ...warningsOfChecks(file, options)],
  };
}

function resultOf({ reason, history, definition, record }: ManagedFile): FileFacts['result'] {
  if (reason === undefined) return { is: 'Matched' };
  const hasPausedEdit = reason.code === 'Paused' && isRedefined(definition, record.value.applied);
  return { is: 'Behind', reason, causeRevision: history.failedCause?.revision ?? 0, hasPausedEdit };
}

function workOf(file: ManagedFile, { deferral, isDebouncing }: Schedule): FileFacts['work'] {
  const { finished, isSuperseded, pendingRevision, running } = file;
  if (!isSuperseded && finished !== undefined && (pendingRevision ?? running) === undefined)
    return { is: 'Idle' };
  const slow = file.renderer.isSlow && running === undefined && { slowTemplate: file.resource.src };
  const waiting: Reason = isDebouncing ? { code: 'Debouncing' } : { code: 'Applying', ...slow };
  const reason = deferral === undefined || deferral.code === 'Applying' ? waiting : deferral;
  // After a restart, a saved failure applies until the first attempt has ended.
  return { is: isSuperseded && finished !== undefined ? 'Superseding' : 'Queued', reason };
}

function diskOf(file: ManagedFile, { isJustSwapped }: Schedule): FileFacts['disk'] {
  const { isOverdue, disk } = file.destination;
  const edit = editOf(file);
  if (isOverdue || disk === undefined) return edit ? { is: 'Unreadable', edit } : { is: 'Unobserved' };
  const { sha256 } = disk;
  return edit ? { is: isJustSwapped ? 'Swapped' : 'Edited', sha256, edit } : { is: 'Unedited', sha256 };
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
  emergencyEdit,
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
  if (emergencyEdit.isKept) return { code: 'Modified', detail, isEmergency: true };
  return {
    code: 'Modified',
    detail,
    awaitsRepair: onDrift === 'repair',
    ...(!exists && { isRemoved: true }),
  };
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
