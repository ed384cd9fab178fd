/**
 * The rule for content that has failed its probe. Clients get that content for as long as the probe takes to fail, so it
 * stays out until it changes, or until an operator retries it. The records keep this across restarts.
 */
import { hash } from 'node:crypto';
import { byChangeset, type Reason, type Result } from '../../model/index.ts';
import type { Change } from '../change.ts';

/** Sets `staysOut` if the changes are known to be the cause: they are one changeset, and the probe has passed without them. */
export function judgeProbe(reason: Reason, changes: readonly Change[], hasPassedBefore: boolean): Reason {
  if (reason.code !== 'ServiceRejected' || !reason.hasFailedProbe || byChangeset(changes).size !== 1)
    return reason;
  return hasPassedBefore || recordedFailure(changes) !== undefined ? { ...reason, staysOut: true } : reason;
}

export function staysOut(reason: Reason): boolean {
  return reason.code === 'ServiceRejected' && reason.staysOut === true;
}

/** Returns the results of the changes that stay out. If a good file is gone, there is nothing left to protect. */
export function keptAfterFailedProbe(changes: readonly Change[]): readonly Result[] {
  return [...byChangeset(changes).values()].flatMap((changeset): Result[] => {
    const reason = recordedFailure(changeset);
    if (reason === undefined || changeset.some(({ isForced, isGone }) => isForced || isGone)) return [];
    return changeset.map(({ dest }) => ({ dest, type: 'skipped', reason }));
  });
}

/** Identifies what a probe has judged. Of conf.d, only the mode, the owner and the probe itself can change the result. */
export function probedDigest(changeset: readonly Change[]): string {
  // Undoing an edit of one file doesn't make the content of its [[group]] new.
  const changed = changeset.filter(({ isRepair }) => !isRepair);
  const files = (changed.length > 0 ? changed : changeset).map(({ dest, file, desired: { version } }) =>
    JSON.stringify([
      dest,
      version.sha256,
      version.attributes,
      file.resource.probe ?? file.resource.service?.probe,
    ]),
  );
  return hash('sha256', files.sort().join());
}

function recordedFailure(changeset: readonly Change[]): Reason | undefined {
  const rejections = changeset.flatMap(({ file }) => file.rejection ?? []);
  if (rejections.length === 0) return undefined;
  const digest = probedDigest(changeset);
  return rejections.find((rejection) => rejection.digest === digest)?.reason;
}
