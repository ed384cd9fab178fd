/** Runs the commands that examine files where the service reads them: new files, and files that others have edited. */

import { describeExit } from '../../../lib/subprocess/index.ts';
import { inRole, type Resource } from '../../confdir/index.ts';
import { type ManagedFile, refreshAll, scan } from '../../desired/index.ts';
import { tryReadDestination } from '../../disk/index.ts';
import { isEdited, type Reason } from '../../model/index.ts';
import { type Batch, BatchError, type BatchFailure, TRY_AGAIN } from '../batch.ts';
import type { Change } from '../change.ts';
import { type FileInPlace, isDeferrable } from '../commands/check-plan.ts';
import type { Checker } from '../commands/checker.ts';
import type { GroupParts } from '../group-parts.ts';
import { findLikelyCauses } from '../rules/likely-causes.ts';
import type { Prepared } from './prepare.ts';

export type VerifyParts = Pick<GroupParts, 'checker' | 'records' | 'disk' | 'stopping'>;

/** Runs the verify commands of the swapped files, except for a check that the service has deferred to its reload. */
export async function verify(
  { changes }: Batch,
  group: VerifyParts & Pick<GroupParts, 'policy'>,
  prepared: Prepared | undefined,
): Promise<void> {
  if (!group.policy.runsCommands) return;
  const failure = await runVerifyCommands(changes, group, prepared?.defersCheck ? 'others' : 'all');
  if (failure !== undefined) throw new BatchError(failure);
}

/** Returns why the changes have to be rolled back, if they have. `deferred` selects the recipe's check, as `nginx -t`. */
export async function runVerifyCommands(
  changes: readonly Change[],
  { checker, records, disk, stopping }: VerifyParts,
  selection: 'all' | 'deferred' | 'others',
): Promise<BatchFailure | undefined> {
  const { updates, failure } = await checker.verify(
    changes.map((change) => ({
      ...change,
      content: change.desired.content,
      revision: change.desired.version.revision,
    })),
    ({ resource, command }) =>
      selection === 'all' || isDeferrable(resource, command) === (selection === 'deferred'),
  );
  // The shutdown may have cancelled the command. The files are rolled back, but don't count as failed.
  if (failure !== undefined && stopping.aborted) return TRY_AGAIN;
  const edit = updates.length === 0 ? undefined : await findEdit(changes, disk);
  records.write(updates);
  if (edit !== undefined) return { reason: edit, cause: 'unknown' };
  if (failure === undefined) return undefined;
  const { reason, text: command, unredactedOutput } = failure;
  return {
    reason,
    output: unredactedOutput,
    likelyCauses: findLikelyCauses(unredactedOutput, changes),
    // A command that was killed or has timed out hasn't judged the files.
    cause: reason.exit.type === 'exited' ? 'content' : 'unknown',
    verification: failure,
    command: { command, outcome: describeExit(reason.exit) },
  };
}

/** Returns a reason if a new file is no longer in place, since a command may then have examined something else. */
async function findEdit(changes: readonly Change[], disk: GroupParts['disk']): Promise<Reason | undefined> {
  await refreshAll(
    changes.map(({ file }) => file),
    disk,
  );
  for (const { dest, file, desired } of changes) {
    const { last } = file.destination;
    if (last?.is === 'Unreadable') return last.reason;
    if (last?.disk.sha256 !== desired.version.sha256)
      return { code: 'WriteFailed', detail: `something else has changed ${dest} during its verification` };
  }
  return undefined;
}

export type InPlaceParts = Pick<GroupParts, 'checker' | 'service' | 'clock'>;

/** Like `Checker.checkInPlace`. A failure becomes a part of the service's condition, until the check passes again. */
export async function checkInPlace(
  files: readonly FileInPlace[],
  { checker, service, clock }: InPlaceParts,
): ReturnType<Checker['checkInPlace']> {
  const checked = await checker.checkInPlace(files);
  for (const { file } of files) {
    const failure = checked.failures.get(file.dest);
    if (failure?.code === 'CheckFailed') service.onCheckFailed(file, failure, clock.monotonicMs());
  }
  return checked;
}

/** Describes files that aren't being changed, so that the checker can examine them as they are. */
export function asInPlace(
  files: readonly ManagedFile[],
  batch: Pick<Batch, 'keys' | 'all'>,
  { files: disk }: GroupParts['disk'],
): Promise<readonly FileInPlace[]> {
  const revision = batch.keys?.revision ?? 0;
  return Promise.all(
    files.map(async (file) => {
      const resource = await resourceInPlace(file, batch, disk);
      // `check_cmd` needs a file, so only the verification can judge one that was removed.
      const isRemoved = file.destination.disk?.sha256 === '';
      return {
        file,
        resource: isRemoved ? { ...resource, checkCmd: undefined } : resource,
        revision,
        isChecked: false,
      };
    }),
  );
}

/** The resource of a file in the role that its content gives it. A file that was rolled back has the role of its change. */
async function resourceInPlace(
  { dest, resource }: ManagedFile,
  { all }: Pick<Batch, 'all'>,
  disk: GroupParts['disk']['files'],
): Promise<Resource> {
  const change = all.get(dest);
  if (change !== undefined) return change.resource;
  const needsContent = resource.roles?.some(({ content }) => content !== undefined) === true;
  return inRole(resource, [needsContent ? (await tryReadDestination(dest, disk))?.content : undefined]);
}

/** Looks at all files of the group that can be verified, and returns those that somebody else has changed. */
export async function findEditedFiles(
  batch: Batch,
  { managedFiles, disk }: Pick<GroupParts, 'managedFiles' | 'disk'>,
): Promise<readonly FileInPlace[]> {
  const files = [...managedFiles].filter(
    ({ resource }) => !resource.absent && (resource.service ?? resource.verifyCmd) !== undefined,
  );
  await scan(files, disk);
  const edited = files.filter(
    ({ record, destination }) => destination.disk !== undefined && isEdited(record.value, destination.disk),
  );
  return await asInPlace(edited, batch, disk);
}

/** The files that `on_drift` allows to repair, and whose edits fail their checks. Never rejects. */
export async function findBrokenEdits(
  batch: Batch,
  group: Pick<GroupParts, 'managedFiles' | 'disk' | 'checker' | 'pauses'>,
): Promise<readonly ManagedFile[]> {
  // A file that is dirty gets its repair anyway, and one with a reason has had its attempt.
  const edited = (await findEditedFiles(batch, group)).filter(
    ({ file: { dest, resource, isDirty, reason } }) =>
      resource.onDrift === 'repair' && !isDirty && (reason ?? group.pauses.reason(dest)) === undefined,
  );
  const { failures } = await group.checker.checkInPlace(edited);
  return edited.flatMap(({ file }) => (failures.has(file.dest) ? file : []));
}
