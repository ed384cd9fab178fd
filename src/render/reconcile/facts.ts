/** Collects the facts about a file from which its status, the answer to a wait and a one-shot's result are derived. */

import type { ManagedFile } from '../desired/index.js';
import { crashOf, type FileFacts, isEdited, type Reason } from '../model/index.js';
import type { Schedule } from './reports.js';

export function factsOf(
  file: ManagedFile,
  { isDebouncing, deferral, dueReload, health }: Schedule,
): FileFacts {
  const { reason, reloadFailure, finished, pendingRevision, running, resource } = file;
  // After a restart, a saved failure applies until the first attempt has ended.
  const isSuperseded = file.isSuperseded && finished !== undefined;
  const isPending = file.isSuperseded || finished === undefined || (pendingRevision ?? running) !== undefined;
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
  return { code: 'Modified', detail: differences.join(', '), awaitsRepair: onDrift === 'repair' };
}
