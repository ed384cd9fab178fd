/**
 * Applies a batch of changed files: from the rendered content to a service that is proven to run with it.
 * docs/explanation/life-of-a-file.md describes the same steps for operators.
 */
import { type Reason, reasonOf } from '../model/index.ts';
import { type Batch, BatchError, type BatchFailure, failureOf, TRY_AGAIN } from './batch.ts';
import type { GroupParts } from './group-parts.ts';
import { diagnose } from './steps/diagnose.ts';
import { keepOrRollBack, load, reloadIfDue } from './steps/load.ts';
import { admit, prepare } from './steps/prepare.ts';
import { commit, record } from './steps/record.ts';
import { type JournalState, readJournal } from './steps/recover.ts';
import { rollBack } from './steps/roll-back.ts';
import { journal, stage, swap } from './steps/stage.ts';
import { verify } from './steps/verify.ts';

/**
 * A step that has to succeed before anything else may happen to the group, and that has failed because of `cause`, such
 * as a full disk. The journal is still there, and {@link resume} repeats the step.
 */
export type Stall = { readonly cause: Reason } & (
  | { readonly step: 'recover' | 'record' }
  | { readonly step: 'rollBack'; readonly failure: BatchFailure }
);

/**
 * Takes the changes of a batch through all steps, and leaves the result of each file in `batch.results`. A file that
 * fails by itself before the swap leaves the batch, and the others go on. Never rejects.
 */
export async function apply(batch: Batch, group: GroupParts): Promise<Stall | undefined> {
  // No file is replaced, but a reload may be due: an earlier one has failed, or an operator has asked for one.
  if (batch.changes.length === 0) {
    await reloadIfDue(batch, group);
    return await finish(batch, group);
  }
  try {
    // Ask the service what the change takes, and respect the rate limit of reloads.
    const preparation = await prepare(batch, group);
    // Get this host's slot in a rollout.
    const deadlineMs = await admit(batch, group);
    // Find out which warnings the service has already, so that the change isn't blamed for them.
    if (group.policy.runsCommands) await group.warnings.refresh(batch.changes.map(({ file }) => file));
    // Write each new file beside its destination, and run `check_cmd` on it.
    await stage(batch, group, preparation, deadlineMs);
    // Save the previous files, so that a crash from here on can be recovered.
    await journal(batch, group);
    // Rename the new files over their destinations.
    await swap(batch, group, preparation);
    // Run `verify_cmd` on the files in place, and a service's check that needs all of them there, such as `nginx -t`.
    await verify(batch, group, preparation);
    // Update or reload the service, and prove that it runs with the files. If invalid files can't harm the running
    // service, its check runs beside this reload instead of before it. A rejection throws, and so leads to a rollback.
    // Only after a failed `reload_cmd` do the files stay by default, as in confd.
    await load(batch, group, preparation);
    commit(batch, group);
  } catch (error) {
    return await abandon(batch, group, failureOf(error));
  }
  return await finish(batch, group);
}

/** Continues after a stall. A process that finds a journal begins with the stall of the step `recover`. */
export function resume(stall: Stall, batch: Batch, group: GroupParts): Promise<Stall | undefined> {
  if (stall.step === 'rollBack') return abandon(batch, group, stall.failure);
  return stall.step === 'recover' ? recover(batch, group) : finish(batch, group);
}

/** Completes a change that a crash has interrupted if all of its files were swapped, and otherwise rolls it back. */
async function recover(batch: Batch, group: GroupParts): Promise<Stall | undefined> {
  let found: JournalState;
  try {
    found = await readJournal(batch, group);
  } catch (error) {
    return { step: 'recover', cause: reasonOf(error) };
  }
  try {
    // The files aren't at fault, so they are restored without counting as failed, and rendered again at once.
    if (found === 'incomplete') throw new BatchError(TRY_AGAIN);
    if (found === 'interruptedTooOften') {
      // The reload may be what ends confetd, as by restarting its unit. Another attempt could repeat that for ever.
      const reason = { code: 'ReloadInterrupted', isRepeated: true } as const;
      keepOrRollBack(batch, group, { reason, cause: 'rejection' });
    } else {
      await verify(batch, group, undefined);
      await load(batch, group, undefined);
    }
    commit(batch, group);
  } catch (error) {
    return await abandon(batch, group, failureOf(error));
  }
  return await finish(batch, group);
}

/**
 * The error path of all steps. Restores the previous files if they were replaced, decides when the changes are tried
 * again, and reloads the service if it may have read them.
 */
async function abandon(batch: Batch, group: GroupParts, found: BatchFailure): Promise<Stall | undefined> {
  let failure = found;
  await batch.transaction.discard();
  if (batch.hasSwapped && !failure.keepsJournal) {
    try {
      await rollBack(batch, group, failure);
    } catch (error) {
      // Callers learn why the change has failed. If it was only deferred, the error of the rollback is all there is to
      // say.
      const cause = failure.cause === 'none' ? reasonOf(error) : failure.reason;
      batch.reportStall(cause);
      return { step: 'rollBack', failure, cause };
    }
    failure = await diagnose(batch, group, failure);
  }
  const isWatched = group.policy.isDaemon && (await group.watch.onFailed(batch, failure));
  batch.finish(group.pacing.onFailed(batch, { ...failure, isWatched }));
  if (!failure.defersReload) await reloadIfDue(batch, group);
  return await finish(batch, group, failure.keepsJournal);
}

async function finish(batch: Batch, group: GroupParts, keepsJournal = false): Promise<Stall | undefined> {
  const cause = await record(batch, group, keepsJournal);
  return cause && { step: 'record', cause };
}
