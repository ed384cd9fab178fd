/** Takes over the change that an earlier process has left in a journal. */

import type { ManagedFile } from '../../desired/index.ts';
import { type JournalEntry, readDestination } from '../../disk/index.ts';
import { destsOf, type RecordUpdate } from '../../model/index.ts';
import type { Batch } from '../batch.ts';
import { journaledChange } from '../change.ts';
import type { GroupParts } from '../group-parts.ts';

/**
 * How far the change in a journal has got.
 * - `swapped`: all new files are in place, and can be verified and loaded.
 * - `interruptedTooOften`: the same, but their reload has repeatedly ended confetd.
 * - `incomplete`: a file wasn't swapped, is paused, or is no longer declared in this group. All have to be restored.
 */
export type JournalState = 'swapped' | 'interruptedTooOften' | 'incomplete';

/**
 * Fills the batch with the changes of the journal, and makes their reloads due.
 *
 * If confetd was killed twice during one change, or while it removed a file, the previous content is unknown. It may then
 * go unreported that the change needs a restart of nginx or HAProxy, or has lost a served name. After a kill that closely
 * follows a reload of HAProxy, a backend that the change has taken down can pass for an outage of the application.
 */
export async function readJournal(batch: Batch, group: GroupParts): Promise<JournalState> {
  const { managedFiles, records, service, rollout, disk, clock } = group;
  const { transaction } = batch;
  await transaction.takeOver(managedFiles);
  const entries = [...transaction.entries.values()];
  await records.load(destsOf(entries));
  const declared = entries.flatMap((entry) => {
    const file = managedFiles.get(entry.dest);
    return file === undefined ? [] : { file, entry };
  });
  const files = declared.map(({ file }) => file);
  // Otherwise the earlier process's write would pass for an emergency edit, for which no reload is due.
  for (const { file, entry } of declared) file.drift.onReplaced(clock.monotonicMs(), entry.after.sha256);

  // conf.d has moved a file to another group, which may be reloading the same service now. So this group only restores
  // the files, and leaves their reload due.
  const isRegrouped = files.some((file) => service.hasLeft(file));
  const isUndeclared = files.length < entries.length;
  const state = isRegrouped || isUndeclared ? 'incomplete' : await stateOfSwap(batch, files, group);
  const changes = await Promise.all(
    declared.map(async ({ file, entry }) => {
      const swapped = state === 'incomplete' ? undefined : await readDestination(entry.dest, disk.files);
      return journaledChange(file, entry, swapped);
    }),
  );

  // A damaged journal doesn't say which files the service may have read, so all of them have to be reloaded.
  records.write(entries.length === 0 ? [...managedFiles].map(dueReload) : dueReloads(entries, files, state));
  rollout.onRecovered(destsOf(entries));
  batch.recover(changes, clock.monotonicMs(), { defersReload: isRegrouped });
  return state;
}

async function stateOfSwap(
  { transaction }: Batch,
  files: readonly ManagedFile[],
  { pauses }: GroupParts,
): Promise<JournalState> {
  if (files.some(({ dest }) => pauses.reason(dest) !== undefined)) return 'incomplete';
  if (!(await transaction.isSwapped())) return 'incomplete';
  return files.some((file) => file.isReloadExhausted) ? 'interruptedTooOften' : 'swapped';
}

function dueReloads(
  entries: readonly JournalEntry[],
  files: readonly ManagedFile[],
  state: JournalState,
): readonly RecordUpdate[] {
  // A file that is about to be restored starts counting anew, so that the previous version gets its own attempts.
  const due = entries.map(
    ({ dest, item, restoreOnFailure }): RecordUpdate => ({
      dest,
      type: 'Outdated',
      item,
      isReset: state === 'interruptedTooOften' && restoreOnFailure,
    }),
  );
  if (state !== 'swapped') return due;
  // The first reload of a change isn't counted beforehand, so it is counted now that it is known to have been interrupted.
  const uncounted = files.filter(({ outdated }) => !outdated?.interruptions);
  return [...due, ...uncounted.map(({ dest }): RecordUpdate => ({ dest, type: 'Reloading' }))];
}

function dueReload({ dest, resource: { item } }: ManagedFile): RecordUpdate {
  return { dest, type: 'Outdated', item };
}
