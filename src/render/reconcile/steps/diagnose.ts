/**
 * Finds out whether a change is at fault for a failed check, by checking the previous files. If those fail too, the
 * reason says so and advises no rollback, and the service has a warning until the files in place pass.
 */
import type { Reason } from '../../model/index.ts';
import { type Batch, type BatchFailure, STOPPING } from '../batch.ts';
import type { Change } from '../change.ts';
import type { GroupParts } from '../group-parts.ts';
import { asInPlace, checkInPlace, type InPlaceParts } from './verify.ts';

/**
 * Returns the failure as it is after the rollback. A verify command that has failed with a new error or new keys
 * runs again. Unless the previous files pass, the new ones are retried even if they don't change.
 */
export async function diagnose(
  batch: Batch,
  { checker, service, watch, clock, stopping }: InPlaceParts & Pick<GroupParts, 'watch' | 'stopping'>,
  failure: BatchFailure,
): Promise<BatchFailure> {
  const { cause, verification } = failure;
  const reason = 'rolledBack' in failure.reason ? { ...failure.reason, rolledBack: true } : failure.reason;
  const isKnown = !batch.changes.some(hasNewKeys) && watch.isKnown(batch, failure);
  if (cause !== 'content' || verification === undefined || isKnown) return { ...failure, reason };
  if (stopping.aborted) return STOPPING;
  const isRemoved = (dest: string): boolean => batch.transaction.entries.get(dest)?.previous === undefined;
  const previous = await checker.repeat(verification, isRemoved).catch(() => 'not run' as const);
  if (stopping.aborted) return STOPPING;
  if (previous === undefined) return { ...failure, reason };
  // A command that the resource of a new file sets itself may fail merely because that file is missing again.
  const file = verification.command.files.find(
    ({ dest, resource: { verifyCmd, ownCommands } }) =>
      !isRemoved(dest) || verifyCmd === undefined || ownCommands?.includes(verifyCmd) !== true,
  );
  if (previous === 'not run' || previous.exit.type !== 'exited' || file === undefined)
    return { ...failure, reason, cause: 'unknown' };
  service.onCheckFailed(file, previous, clock.monotonicMs());
  return {
    ...failure,
    reason: { ...verification.reason, rolledBack: true, failsWithoutChange: true },
    cause: 'unknown',
  };
}

/**
 * Returns the `failures` of staged files, by destination, with what the checks of the previous files add to them. Never
 * rejects.
 */
export async function diagnoseStaged(
  failures: ReadonlyMap<string, Reason>,
  batch: Batch,
  group: InPlaceParts & Pick<GroupParts, 'disk'>,
): Promise<ReadonlyMap<string, Reason>> {
  const files = batch.changes
    .filter((change) => needsDiagnosis(change, failures.get(change.dest)))
    .map(({ file }) => file);
  if (files.length === 0) return failures;
  // The files are checked together, so that a command that they share runs once.
  const checked = await asInPlace(files, batch, group.disk)
    .then((inPlace) => checkInPlace(inPlace, group))
    .catch(() => undefined);
  const diagnosed = new Map(failures);
  for (const [dest, previous] of checked?.failures ?? []) {
    const reason = failures.get(dest);
    if (reason?.code === 'CheckFailed' && previous.code === 'CheckFailed' && previous.exit.type === 'exited')
      diagnosed.set(dest, { ...reason, failsWithoutChange: true });
  }
  return diagnosed;
}

/** Without a service, `check_cmd` examines only new files, as in confd. */
function needsDiagnosis({ dirty, file, resource, observed }: Change, reason: Reason | undefined): boolean {
  if (reason?.code !== 'CheckFailed' || reason.exit.type !== 'exited' || resource.service === undefined)
    return false;
  // Without a previous file, only the service's check of its whole configuration can be repeated. Any other command may
  // fail merely because the file is missing, and so does that one without the main file.
  const { role, combinedVerifyCmd, verifyCmd } = resource;
  const needsFile = role === 'main' || combinedVerifyCmd === undefined || verifyCmd !== undefined;
  if (observed.file === undefined && needsFile) return false;
  if (hasNewKeys({ dirty })) return true;
  // The previous files have passed beside this very error, so a retry needn't check them again.
  const last = file.reason;
  return last?.code !== 'CheckFailed' || last.output !== reason.output || last.failsWithoutChange === true;
}

/** A check stops at its first error, so a known one may hide that the previous files have begun to fail too. */
function hasNewKeys({ dirty }: Pick<Change, 'dirty'>): boolean {
  return dirty.cause !== undefined;
}
