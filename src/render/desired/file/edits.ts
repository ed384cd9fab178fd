// Tells confetd's own content at a destination from what others have written there.

import { isEdited, isLeftover } from '../../model/index.ts';
import { scopeOf } from '../definitions/definition.ts';
import type { ManagedFile } from './managed-file.ts';

/** What a daemon knows about the file at a destination. */
export interface Provenance {
  /** Somebody has changed the content since confetd wrote it. */
  readonly hasEdit: boolean;
  /** Whether the file has an emergency edit, which confetd keeps. */
  readonly isEditKept?: boolean;
  /** The digest of the applied content, if that is known to be rendered from nothing but the resource's keys. */
  readonly renderedSha256: string | undefined;
}

/** The destination must have been scanned just before. */
export function provenanceOf({
  resource,
  record,
  history,
  drift,
  emergencyEdit,
  destination: { disk },
}: ManagedFile): Provenance {
  const { applied } = record.value;
  const isFromKeys =
    applied?.scope === scopeOf(resource) && !history.isPrivate && history.totals.succeededAt > 0;
  return {
    hasEdit: disk !== undefined && disk.sha256 !== drift.swappedSha256 && isEdited(record.value, disk),
    ...(emergencyEdit.isKept && { isEditKept: true }),
    renderedSha256: isFromKeys ? applied.sha256 : undefined,
  };
}

/** Whether somebody has removed a file that was left behind, as of the latest look at it. */
export function isRemovedLeftover({ reason, destination: { disk } }: ManagedFile): boolean {
  return isLeftover(reason) && disk?.sha256 === '';
}

/** Whether the file was last seen missing or with an earlier render, so that a repair destroys nobody's work. */
export function isMissingOrReverted({ record, destination: { disk } }: ManagedFile): boolean {
  if (disk === undefined || !isEdited(record.value, disk)) return false;
  return disk.sha256 === '' || record.value.previousDigests.includes(disk.sha256);
}
