/** Restores the previous files after a failure, and finds out whether the new ones were its cause. */

import { type ManagedFile, refreshAll } from '../../desired/index.ts';
import type { JournalEntry } from '../../disk/index.ts';
import { destsOf, type RecordUpdate } from '../../model/index.ts';
import type { Batch, BatchFailure } from '../batch.ts';
import { findUses, hasScriptRole } from '../file-uses.ts';
import type { GroupParts } from '../group-parts.ts';
import { probedDigest } from '../rules/failed-probes.ts';

/** The journal's entries that a failure rolls back. They include files that have left the batch since the journal was written. */
export function entriesToRestore({ transaction }: Batch, { kept }: BatchFailure): readonly JournalEntry[] {
  return [...transaction.entries.values()].filter(({ dest }) => kept?.has(dest) !== true);
}

/** Puts the previous files back. Rejects if one of them can't be restored, and can then be repeated. */
export async function rollBack(
  batch: Batch,
  group: Pick<
    GroupParts,
    'managedFiles' | 'records' | 'service' | 'pauses' | 'listener' | 'disk' | 'policy' | 'stopping'
  >,
  failure: BatchFailure,
): Promise<void> {
  const { managedFiles, records, pauses, listener } = group;
  const { transaction, isNotified, settings } = batch;
  const entries = entriesToRestore(batch, failure);
  const files = entries.flatMap(({ dest }) => managedFiles.get(dest) ?? []);
  // A reboot during the rollback must find the rejection, or the stopped service would get the rejected files.
  await records.writeAhead(rejectionsOf(entries, batch, failure), transaction.entries);
  try {
    await transaction.rollBack(entries, (dest) => pauses.reason(dest) !== undefined);
  } finally {
    for (const { destination } of files) destination.invalidate();
  }
  if (failure.command) listener.emit({ type: 'restored', dests: destsOf(entries), ...failure.command });

  const restored = entries.map(
    ({ dest, before: version, item, digest }): RecordUpdate => ({
      dest,
      type: 'Restored',
      version,
      item,
      digest,
      isNotified,
    }),
  );
  // If confetd has notified the service, `Restored` makes a reload due. If not, the service may still have read the new
  // files while they were in place: through somebody else's reload, or because it reads them without one.
  const observed =
    isNotified || settings.reload === 'never'
      ? []
      : [...(await observeRestored(files, batch, group)), ...(await outdateDirectlyRead(files, group))];
  records.write([...restored, ...observed]);
}

function rejectionsOf(
  entries: readonly JournalEntry[],
  { changes }: Batch,
  { reason }: BatchFailure,
): readonly RecordUpdate[] {
  if (reason.code !== 'ServiceRejected') return [];
  const { mayHeal: _mayHeal, ...lasting } = reason;
  const content = reason.staysOut && { digest: probedDigest(changes) };
  return entries.map(({ dest, previous }) => ({
    dest,
    type: 'Rejected',
    rejection: {
      reason: { ...lasting, rolledBack: true },
      hasGoodFile: previous !== undefined,
      ...content,
    },
  }));
}

/**
 * Makes a reload due for the restored files that the service may have read without one, and kept, as it does a script.
 * Unlike the reload after a rejection, that one is checked first: the service runs, and must not get a broken configuration.
 */
async function outdateDirectlyRead(
  files: readonly ManagedFile[],
  group: Pick<GroupParts, 'service' | 'disk' | 'policy' | 'stopping'>,
): Promise<readonly RecordUpdate[]> {
  const uses = await findUses(files, group);
  return files
    .filter((file) => uses === undefined || uses.readDirectly?.has(file.dest) || hasScriptRole(file))
    .map(({ dest }) => ({ dest, type: 'Outdated' }));
}

/** Somebody else may have reloaded the service while the new files were in place. A new generation then makes a reload due. */
async function observeRestored(
  files: readonly ManagedFile[],
  { all }: Batch,
  { service, disk }: Pick<GroupParts, 'service' | 'disk'>,
): Promise<readonly RecordUpdate[]> {
  await refreshAll(files, disk);
  const generation = await service.readGeneration();
  return files.flatMap(({ dest, destination: { disk: found } }): RecordUpdate[] => {
    if (found === undefined) return [];
    // All missing files have the same `stat`, which wouldn't show that there has been a file meanwhile.
    const stat = found.sha256 === '' && all.get(dest)?.swappedAtMs !== undefined ? 'removed' : found.stat;
    return [{ dest, type: 'Observed', disk: { ...found, stat }, generation, isRestored: true }];
  });
}
