import type { PreviousFile } from '../../proto/index.js';
import type { ManagedFile } from '../desired/index.js';
import { type RenderOptions, serviceWarning } from '../model/index.js';
import type { Schedule } from '../reconcile/index.js';

/** What is known of the version that a file had before its problem began. Undefined if nothing holds the file back. */
export function previousFileOf(
  file: ManagedFile,
  { health, dueReload }: Schedule,
  { syncOnly }: Pick<RenderOptions, 'syncOnly'>,
): PreviousFile | undefined {
  if ((file.reloadFailure ?? dueReload) !== undefined || health?.status === 'crashed') return 'unconfirmed';
  if (file.reason === undefined) return undefined;
  // The record is saved last, so the file and the record in memory may both be the new ones.
  if (file.reason.code === 'StateFailed') return 'unconfirmed';
  const { disk, isOverdue } = file.destination;
  const { applied, service: activation } = file.record.value;
  if (disk === undefined || isOverdue) return 'unconfirmed';
  if (disk.sha256 === '') return 'missing';
  if (disk.sha256 !== applied?.sha256) return 'unconfirmed';
  const { service } = file.resource;
  if (service === undefined || syncOnly) return 'in_place';
  // A reload during the wait discards the health. The result of that reload then counts, as in the status.
  if ((health ?? activation) === undefined) return 'in_place';
  const isInDoubt = file.isUnused || serviceWarning(service.name, activation, health) !== undefined;
  return isInDoubt ? 'in_place' : 'serving';
}
