/** The steps that put new files on disk: stage and check them, write the journal, and swap them in. */

import { quotesOnly, redactQuotes } from '../../../services/index.ts';
import {
  destsOf,
  type Reason,
  ReasonError,
  type RecordUpdate,
  type Result,
  rejectionWarning,
  stateOf,
} from '../../model/index.ts';
import { type Batch, BatchError, TRY_AGAIN, throwIfStopping } from '../batch.ts';
import type { Change } from '../change.ts';
import { isDeferrable } from '../commands/check-plan.ts';
import { failuresOf } from '../file-transaction.ts';
import type { GroupParts } from '../group-parts.ts';
import { setWarning } from '../listener.ts';
import { withoutBlocked } from '../rules/plan.ts';
import { diagnoseStaged } from './diagnose.ts';
import type { Prepared } from './prepare.ts';

/** The delay after a rollout slot has expired before the swap, because this host hung. */
const EXPIRED_SLOT_DELAY_MS = 1_000;

type StageParts = Pick<
  GroupParts,
  | 'records'
  | 'service'
  | 'pacing'
  | 'pauses'
  | 'checker'
  | 'sensitivity'
  | 'disk'
  | 'policy'
  | 'clock'
  | 'stopping'
>;

/**
 * Writes each new file to a temporary one, runs its `check_cmd`, and backs up the destination. A file that fails leaves
 * the batch, together with the rest of its `[[group]]`. `deadlineMs` is when the rollout slot expires.
 */
export async function stage(
  batch: Batch,
  group: StageParts,
  prepared: Prepared | undefined,
  deadlineMs: number,
): Promise<void> {
  const { records, pacing, clock, stopping } = group;
  const { changes, transaction } = batch;
  throwIfStopping(stopping);
  pacing.onStaging(batch);
  batch.stagedAtMs = clock.monotonicMs();
  const updates: RecordUpdate[] = [];
  const unstaged = await failuresOf(changes, (change) => stageFile(change, batch, group, prepared, updates));
  const staged = changes.filter(({ dest }) => !unstaged.has(dest));
  const uncopied = await failuresOf(staged, (change) => transaction.keepEdit(change));
  throwIfStopping(stopping);
  const reasons = await diagnoseStaged(new Map([...uncopied, ...unstaged]), batch, group);
  // Checks that were cancelled say nothing about the files, so they aren't recorded.
  throwIfStopping(stopping);
  records.write(updates);

  const failed = changes.flatMap(({ dest, changeset }) => {
    const reason = reasons.get(dest);
    return reason === undefined ? [] : { dest, changeset, reason };
  });
  // A main file may fail its check only because it needs another file, whose change has failed earlier. If it left the
  // batch like other files, it would only ever be retried alone. As a failure of the batch, it is tried together with
  // the failed changesets (rule 2 of `rules/retries.ts`).
  const reason = changes.length === 1 && changes[0]?.hasCombinedCheck ? failed[0]?.reason : undefined;
  if (reason?.code === 'CheckFailed') throw new BatchError({ reason, cause: 'command' });

  leave(failed, batch, group);
  await leaveConflicting(batch, group, prepared);
  if (batch.changes.length === 0) throw new BatchError(TRY_AGAIN);
  const nowMs = clock.monotonicMs();
  // Staging has taken so long that the slot could expire before the change ends, and another host would get it too
  // early.
  if (nowMs > deadlineMs) throw new BatchError({ ...TRY_AGAIN, resumeAtMs: nowMs + EXPIRED_SLOT_DELAY_MS });
}

/** Takes files that have failed by themselves out of the batch, together with the rest of their `[[group]]`. */
function leave(
  failed: readonly { readonly dest: string; readonly changeset: string; readonly reason: Reason }[],
  batch: Batch,
  { pacing }: StageParts,
): void {
  const own = failed.map(
    ({ dest, reason }): Result => ({
      dest,
      type: stateOf(reason) === 'Failed' ? 'failed' : 'skipped',
      reason,
    }),
  );
  pacing.forget(batch.finish(own));
  batch.finish(withoutBlocked(batch.changes, failed).blocked);
}

/** Takes out the files that conflict with other files of the service. Each keeps its old ports, so the rest is examined again. */
async function leaveConflicting(
  batch: Batch,
  group: StageParts,
  prepared: Prepared | undefined,
): Promise<void> {
  while (prepared?.conflictsAmong !== undefined && batch.changes.length > 0) {
    const { changes } = batch;
    const conflicts = await prepared.conflictsAmong(new Set(destsOf(changes)));
    const updates: RecordUpdate[] = [];
    const failed = changes.flatMap((change) => {
      const { dest, changeset } = change;
      const conflict = conflicts.get(dest);
      if (conflict === undefined) return [];
      return { dest, changeset, reason: reject(change, conflict, batch, group, prepared, updates) };
    });
    const [first] = failed;
    if (first === undefined) return;
    group.records.write(updates);
    // Two files may exchange their ports in separate changes, so this one is retried together with other failed ones.
    if (changes.length === 1) throw new BatchError({ reason: first.reason, cause: 'command' });
    leave(failed, batch, group);
  }
}

/** Adds what has to be recorded to `updates`, even if the file fails. */
async function stageFile(
  change: Change,
  batch: Batch,
  group: StageParts,
  prepared: Prepared | undefined,
  updates: RecordUpdate[],
): Promise<void> {
  const { changes, transaction } = batch;
  const { pauses, policy } = group;
  const { dest, resource } = change;
  const { combinedVerifyCmd } = resource;
  // A check that reads all files of the service runs after the swap if several of them change, or beside the reload.
  const isCheckedLater =
    (combinedVerifyCmd !== undefined && changes.length > 1) ||
    (prepared?.defersCheck === true && isDeferrable(resource, combinedVerifyCmd));
  if (isCheckedLater) updates.push({ dest, type: 'Ran', kind: 'check', command: undefined });
  await transaction.stage(
    change,
    isCheckedLater || !policy.runsCommands
      ? undefined
      : (command) => {
          updates.push({ dest, type: 'Ran', kind: 'check', command });
          change.isChecked = true;
        },
  );
  // An operator may have paused the file during its check.
  const pause = pauses.reason(dest);
  if (pause !== undefined) throw new ReasonError(pause);

  const conflict = prepared?.conflicts.get(dest);
  if (conflict !== undefined)
    throw new ReasonError(reject(change, conflict, batch, group, prepared, updates));
}

/** Returns the reason for a conflict, and adds what has to be recorded to `updates`. */
function reject(
  { dest, resource, observed }: Change,
  conflict: string,
  { settings }: Batch,
  { sensitivity }: StageParts,
  prepared: Prepared | undefined,
  updates: RecordUpdate[],
): Reason {
  const detail = redactQuotes(conflict, sensitivity.quoteRedactor([resource]));
  const quotes = quotesOnly(conflict, dest) && ({ quotes: 'ownFile' } as const);
  const reason = { code: 'ServiceConflict', service: settings.service ?? '', detail, ...quotes } as const;
  // The conflict is recorded as a rejection, because at a boot the other process may not have taken its port yet.
  const rejection = { reason, hasGoodFile: observed.file !== undefined };
  if (prepared?.staysStopped !== true) updates.push({ dest, type: 'Rejected', rejection });
  return reason;
}

/** Makes the previous files durable in a journal, from which the next process can complete or undo the change. */
export async function journal(
  { changes, transaction }: Batch,
  { records }: Pick<GroupParts, 'records'>,
): Promise<void> {
  // A service that loads hidden files must not find the staged file of a change that has left the batch.
  await transaction.discard(new Set(destsOf(changes)));
  // The interruptions of an earlier reload must not count against the reload of these changes.
  const interrupted = changes.filter(({ file }) => file.outdated?.interruptions);
  await records.writeAhead(interrupted.map(({ dest }) => ({ dest, type: 'Outdated', isReset: true })));
  await transaction.begin(changes);
}

/**
 * Renames the staged files over their destinations. A rename that has failed may still have taken effect, so any failure
 * rolls back the whole batch. The changesets that weren't at fault are then tried again at once.
 */
export async function swap(
  batch: Batch,
  { listener, clock }: Pick<GroupParts, 'listener' | 'clock'>,
  prepared: Prepared | undefined,
): Promise<void> {
  const { changes, transaction, settings } = batch;
  batch.hasSwapped = true;
  const failures = await transaction.swap(changes, (change) => {
    const { file } = change;
    const atMs = clock.monotonicMs();
    change.swappedAtMs = atMs;
    file.drift.onReplaced(atMs, change.desired.version.sha256);
    setWarning(file, 'drift', file.drift.warning(atMs), listener);
    setWarning(file, 'rejection', prepared?.staysStopped ? rejectionWarning(change) : undefined, listener);
    listener.onSwapped(change, settings.service !== undefined);
  });
  if (failures.size === 0) return;
  batch.finish(resultsOfFailedSwap(changes, failures));
  throw new BatchError(TRY_AGAIN);
}

function resultsOfFailedSwap(changes: readonly Change[], failures: ReadonlyMap<string, Reason>): Result[] {
  const failedOfChangeset = new Map(
    changes.flatMap(({ changeset, dest }) => (failures.has(dest) ? [[changeset, dest]] : [])),
  );
  return changes.flatMap(({ dest, changeset }): Result[] => {
    const by = failures.has(dest) ? dest : (failedOfChangeset.get(changeset) ?? '');
    const cause = failures.get(by);
    if (cause === undefined) return [];
    return [{ dest, type: 'failed', reason: by === dest ? cause : { code: 'GroupRolledBack', by, cause } }];
  });
}
