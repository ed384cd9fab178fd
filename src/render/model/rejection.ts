/**
 * The rule for a stopped service. Normally it gets its files like a running one, and reads them when it starts. But if it
 * has rejected the last change of a file, the keys probably still have the mistake, and no check has found it. The service
 * would then fail at its next start, as at a boot. So that file stays as it is until a running service can judge new content.
 */
import type { Reason } from './reasons/table.ts';
import type { ChangeFacts, Result } from './types.ts';

/**
 * Returns the results of the changes that a stopped service must not get. A change that only brings the last good content
 * back is safe. Otherwise a changeset is kept as a whole, unless an operator insists on it, or one of its good files is gone:
 * the service may not start without that file either.
 */
export function keptWhileStopped(all: readonly ChangeFacts[]): readonly Result[] {
  const changes = all.filter(({ isRepair }) => !isRepair);
  const released = new Set(
    changes.flatMap(({ changeset, isForced, isGone }) => (isForced || isGone ? changeset : [])),
  );
  const rejected = new Map(
    changes.flatMap((change) => (change.rejection ? [[change.changeset, change]] : [])),
  );
  return changes.flatMap((change): Result[] => {
    const { dest, changeset } = change;
    const { dest: by, rejection } = change.rejection ? change : (rejected.get(changeset) ?? change);
    if (rejection === undefined || released.has(changeset)) return [];
    const cause = { ...rejection, awaitsStart: true };
    return [{ dest, type: 'skipped', reason: by === dest ? cause : { code: 'GroupBlocked', by, cause } }];
  });
}

/** Whether {@link keptWhileStopped} has given this reason. */
export function awaitsStart(reason: Reason | undefined): boolean {
  if (reason?.code === 'GroupBlocked') return awaitsStart(reason.cause);
  return reason !== undefined && 'awaitsStart' in reason;
}
