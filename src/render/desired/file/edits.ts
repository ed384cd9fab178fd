// Tells confetd's own content at a destination from what others have written there.

import { isEdited, isLeftover } from '../../model/index.ts';
import type { ManagedFile } from './managed-file.ts';

/** Whether somebody has removed a file that was left behind, as of the latest look at it. */
export function isRemovedLeftover({ reason, destination: { disk } }: ManagedFile): boolean {
  return isLeftover(reason) && disk?.sha256 === '';
}

/** Whether somebody has changed the content since confetd wrote it. */
export function hasEdit({ record, drift, destination: { disk } }: ManagedFile): boolean {
  return disk !== undefined && disk.sha256 !== drift.swappedSha256 && isEdited(record.value, disk);
}

/** Whether the file was last seen missing or with an earlier render, so that a repair destroys nobody's work. */
export function isMissingOrReverted({ record, destination: { disk } }: ManagedFile): boolean {
  if (disk === undefined || !isEdited(record.value, disk)) return false;
  return disk.sha256 === '' || record.value.previousDigests.includes(disk.sha256);
}
