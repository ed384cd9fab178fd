/** What follows the steps of a batch, however it has ended. */
import type { ManagedFile } from '../../desired/index.ts';
import { APPLYING, destsOf, type Result } from '../../model/index.ts';
import type { Batch } from '../batch.ts';
import { changesetOf } from '../group-files.ts';
import type { GroupParts } from '../group-parts.ts';
import type { WorkQueue } from '../work-queue.ts';
import { findBrokenEdits } from './verify.ts';

/** Undoes what the checks of refused files have done to the service, and gives the rollout slot back. */
export async function release(
  { all, results, reloads, transaction, uses }: Batch,
  { managedFiles, pacing, rollout, checker, stopping }: GroupParts,
): Promise<void> {
  const written = new Set(destsOf(results.filter(({ type }) => type === 'written')));
  const files = [...all.values()].map(({ file }) => file);
  await checker.cleanUp(files, ({ dest }) => !written.has(dest) && uses?.isCheckHarmless !== true);
  // If the journal is left for the next process, so is the slot.
  if (stopping.aborted && transaction.hasJournal) return;
  const { isCombinedDue, failed } = pacing.retries;
  const strict = results.map((result): Result => {
    const file = managedFiles.get(result.dest);
    // A change that has failed is only `deferred` if it is about to be tried together with other failed ones. It
    // still has to halt the rollout, or the next host would get it meanwhile. This host still gets a slot for that
    // attempt.
    const failure = isCombinedDue && file ? failed.get(changesetOf(file.resource))?.reason : undefined;
    // Nothing shows that a file which isn't in effect is safe for the other hosts.
    const reason = failure ?? (result.type === 'written' ? file?.notInEffect : undefined);
    return reason === undefined ? result : { dest: result.dest, type: 'failed', reason };
  });
  rollout.onEnded(strict, reloads[0]);
}

/**
 * A check such as `nginx -t` reads all files, so a bad edit by hand of `a.conf` fails a good change of `b.conf`. Returns
 * such edits, because the change would otherwise stay failed until the next resync repairs them.
 */
export async function findBlockingEdits(batch: Batch, group: GroupParts): Promise<readonly ManagedFile[]> {
  const { managedFiles, policy, stopping } = group;
  if (!policy.isDaemon || !policy.runsCommands || stopping.aborted) return [];
  const hasFailed =
    batch.results.some(hasFailedCheck) ||
    [...managedFiles.unloaded].some(({ outdated }) => outdated?.failure?.code === 'CheckFailed');
  return hasFailed ? await findBrokenEdits(batch, group) : [];
}

/** Has the next reconcile repair these edits. Returns the results, in which the files that they have held up wait for it. */
export function queueRepairs(
  edits: readonly ManagedFile[],
  results: readonly Result[],
  queue: WorkQueue<ManagedFile>,
  { managedFiles }: GroupParts,
): readonly Result[] {
  if (edits.length === 0) return results;
  for (const file of edits) {
    file.markDirty({ trigger: 'resync' });
    queue.add(file);
  }
  return results.map((result) => {
    if (!hasFailedCheck(result)) return result;
    managedFiles.get(result.dest)?.markDirty({ request: 'retry' });
    return { dest: result.dest, type: 'deferred', reason: APPLYING };
  });
}

function hasFailedCheck(result: Result): boolean {
  return (
    'reason' in result && (result.reason.code === 'CheckFailed' || result.reason.code === 'VerifyFailed')
  );
}
