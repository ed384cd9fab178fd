/** The end of a reconcile: records which files stay in place, saves the records, and deletes the journal. */
import { type Reason, type RecordUpdate, type Result, reasonOf } from '../../model/index.ts';
import type { Batch } from '../batch.ts';
import type { Change } from '../change.ts';
import type { GroupParts } from '../group-parts.ts';
import { asInPlace, checkInPlace, type InPlaceParts } from './verify.ts';

type RecordParts = Pick<GroupParts, 'managedFiles' | 'records' | 'disk' | 'stopping'> & InPlaceParts;

/** Finishes the remaining changes of a batch as applied. */
export function commit(batch: Batch, group: Pick<GroupParts, 'records' | 'pacing' | 'inclusion'>): void {
  const { changes, uses } = batch;
  if (changes.length === 0) return;
  group.pacing.onSucceeded(batch);
  keep(changes, batch, group);
  group.inclusion.onApplied(
    changes.map(({ file }) => file),
    uses,
  );
}

/** Notes in the records that these swapped files stay in place. */
export function keep(
  changes: readonly Change[],
  batch: Batch,
  { records }: Pick<GroupParts, 'records'>,
): void {
  records.write(
    changes.flatMap(
      ({ dest, file, resource: { item }, desired: { version }, replacedSha256 }): RecordUpdate[] => [
        { dest, type: 'Applied', version, item, root: file.emergencyEdit.root.id, replaced: replacedSha256 },
        ...(batch.settings.reload === 'later' ? [{ dest, type: 'Outdated' } as const] : []),
      ],
    ),
  );
  batch.finish(changes.map(({ dest }) => ({ dest, type: 'written' })));
}

/**
 * Saves the records, and then deletes the journal unless the next process needs it. Returns the reason if the journal
 * can't be deleted, in which case this has to be repeated. Never rejects.
 */
export async function record(
  batch: Batch,
  group: RecordParts,
  keepsJournal: boolean,
): Promise<Reason | undefined> {
  const { transaction } = batch;
  // Unchecked files come last, because the changes may have been what makes them valid.
  if (batch.unchecked.length > 0 && !group.stopping.aborted) await checkUnchanged(batch, group);
  const unsaved = await group.records.saveAll(transaction.entries);
  try {
    if (!keepsJournal) await transaction.end(unsaved);
  } catch (error) {
    // The journal is still there, so the group stalls, and the next process would recover it. No file counts as done
    // yet.
    const reason = reasonOf(error);
    batch.fail(new Map(batch.results.map(({ dest }) => [dest, reason])));
    return reason;
  }
  // A file whose record can't be saved counts as failed, because the next process wouldn't know what has become of it.
  batch.fail(unsaved);
  return undefined;
}

/** Checks the files that match their keys but that confetd hasn't written. Each is recorded as applied only if it passes. */
async function checkUnchanged(batch: Batch, group: RecordParts): Promise<void> {
  const { managedFiles, records, disk, stopping } = group;
  const { unchecked } = batch;
  const files = unchecked.flatMap(({ dest }) => managedFiles.get(dest) ?? []);
  const { updates, failures } = await asInPlace(files, batch, disk)
    .then((inPlace) => checkInPlace(inPlace, group))
    .catch((error: unknown) => ({
      updates: [],
      failures: new Map(unchecked.map(({ dest }) => [dest, reasonOf(error)])),
    }));
  if (stopping.aborted) return;
  records.write([...updates, ...unchecked.flatMap((file) => (failures.has(file.dest) ? [] : file.updates))]);
  batch.finish(
    unchecked.map(({ dest }): Result => {
      const reason = failures.get(dest);
      return reason === undefined ? { dest, type: 'unchanged' } : { dest, type: 'failed', reason };
    }),
  );
}
