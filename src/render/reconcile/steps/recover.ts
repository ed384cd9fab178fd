/** Takes over the change that an earlier process has left in a journal. */

import { readDestination } from '../../disk/index.js';
import { destsOf, type RecordUpdate } from '../../model/index.js';
import type { Batch } from '../batch.js';
import { journaledChange } from '../change.js';
import type { GroupParts } from '../group-parts.js';

/**
 * Fills the batch with the changes of the journal, and makes their reloads due. Returns how far the change has got:
 *
 * - `swapped`: all new files are in place, and can be verified and loaded.
 * - `interruptedTooOften`: the same, but their reload has repeatedly ended confetd.
 * - `incomplete`: a file wasn't swapped, is paused, or is no longer declared in this group. All have to be restored.
 */
export async function readJournal(
  batch: Batch,
  {
    managedFiles,
    records,
    service,
    rollout,
    pauses,
    disk,
    clock,
  }: Pick<GroupParts, 'managedFiles' | 'records' | 'service' | 'rollout' | 'pauses' | 'disk' | 'clock'>,
): Promise<'swapped' | 'interruptedTooOften' | 'incomplete'> {
  const { transaction } = batch;
  await transaction.takeOver(managedFiles);
  const entries = [...transaction.entries.values()];
  await records.load(destsOf(entries));
  const declared = entries.flatMap((entry) => {
    const file = managedFiles.get(entry.dest);
    return file === undefined ? [] : { file, entry };
  });
  const files = declared.map(({ file }) => file);
  const isRegrouped = files.some((file) => service.hasLeft(file));
  const isResumable =
    files.length === entries.length &&
    !isRegrouped &&
    files.every(({ dest }) => pauses.reason(dest) === undefined);
  const isSwapped = isResumable && (await transaction.isSwapped());
  const isExhausted = isSwapped && files.some((file) => file.isReloadExhausted);
  const changes = await Promise.all(
    declared.map(async ({ file, entry }) =>
      journaledChange(
        file,
        entry,
        isSwapped ? (await readDestination(entry.dest, disk.files))?.content : undefined,
      ),
    ),
  );

  // A damaged journal doesn't say which files the service may have read, so all of them have to be reloaded.
  const unknown = entries.length > 0 ? [] : [...managedFiles];
  // The first reload of a change isn't counted beforehand, so it is counted now that it is known to have been interrupted.
  const uncounted = isSwapped && !isExhausted ? files.filter(({ outdated }) => !outdated?.interruptions) : [];
  records.write([
    ...entries.map(
      // A file that is about to be restored starts counting anew, so that the previous version gets its own attempts.
      ({ dest, item, restoreOnFailure }): RecordUpdate => ({
        dest,
        type: 'Outdated',
        item,
        isReset: isExhausted && restoreOnFailure,
      }),
    ),
    ...unknown.map(({ dest, resource: { item } }): RecordUpdate => ({ dest, type: 'Outdated', item })),
    ...uncounted.map(({ dest }): RecordUpdate => ({ dest, type: 'Reloading' })),
  ]);
  rollout.onRecovered(destsOf(entries));
  batch.begin(changes);
  batch.stagedAtMs = clock.monotonicMs();
  batch.hasSwapped = true;
  batch.isNotified = true;
  // conf.d has moved a file to another group, which may be reloading the same service now. So this group only restores
  // the files, and leaves their reload due.
  if (isRegrouped) batch.settings = { ...batch.settings, reload: 'later' };
  if (!isSwapped) return 'incomplete';
  return isExhausted ? 'interruptedTooOften' : 'swapped';
}
