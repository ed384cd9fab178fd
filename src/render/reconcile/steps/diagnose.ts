/**
 * Finds out whether a change is at fault for a failed check, by checking the previous files. If those fail too, the
 * reason says so and advises no rollback, and the service has a warning until the files in place pass.
 */
import type { Reason } from '../../model/index.js';
import { type Batch, type BatchFailure, STOPPING } from '../batch.js';
import type { Change } from '../change.js';
import type { GroupParts } from '../group-parts.js';
import { asInPlace, checkInPlace, type InPlaceParts } from './verify.js';

/**
 * Returns the failure as it is after the rollback. A verify command that has failed with a new error runs again. Unless
 * the previous files pass, the new ones are retried even if they don't change.
 */
export async function diagnose(
  batch: Batch,
  { checker, service, watch, clock, stopping }: InPlaceParts & Pick<GroupParts, 'watch' | 'stopping'>,
  failure: BatchFailure,
): Promise<BatchFailure> {
  const { cause, verification } = failure;
  const reason = 'rolledBack' in failure.reason ? { ...failure.reason, rolledBack: true } : failure.reason;
  if (cause !== 'content' || verification === undefined || watch.isKnown(batch, failure))
    return { ...failure, reason };
  if (stopping.aborted) return STOPPING;
  const isRemoved = (dest: string): boolean => batch.transaction.entries.get(dest)?.previous === undefined;
  const previous = await checker.repeat(verification, isRemoved).catch(() => 'not run' as const);
  if (stopping.aborted) return STOPPING;
  if (previous === undefined) return { ...failure, reason };
  const [file] = verification.command.files;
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
 * Completes the reason of a staged file that has failed its service's check. Without a service, `check_cmd` examines only
 * new files, as in confd. Never rejects.
 */
export async function diagnoseStaged(
  { file, dest, resource, observed }: Change,
  reason: Reason,
  batch: Batch,
  group: InPlaceParts & Pick<GroupParts, 'disk'>,
): Promise<Reason> {
  if (reason.code !== 'CheckFailed' || reason.exit.type !== 'exited' || resource.service === undefined)
    return reason;
  // A service that is yet to get its main file has no previous configuration.
  if (observed.file === undefined && resource.role === 'main') return reason;
  // The previous files have passed beside this very error, so a retry needn't check them again.
  const last = file.reason;
  if (last?.code === 'CheckFailed' && last.output === reason.output && !last.failsWithoutChange)
    return reason;
  const checked = await asInPlace([file], batch, group.disk)
    .then((inPlace) => checkInPlace(inPlace, group))
    .catch(() => undefined);
  const previous = checked?.failures.get(dest);
  return previous?.code === 'CheckFailed' && previous.exit.type === 'exited'
    ? { ...reason, failsWithoutChange: true }
    : reason;
}
