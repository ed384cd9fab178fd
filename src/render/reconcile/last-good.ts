/** Decides, without any keys, whether a supervised command may start with the files that are in place. */
import { messageOf } from '../../lib/index.ts';
import { inRole, type Resource } from '../confdir/index.ts';
import type { ManagedFile, Pauses } from '../desired/index.ts';
import { type Records, type RenderFiles, tryReadDestination } from '../disk/index.ts';
import { describeReason, type Policy, type Reason } from '../model/index.ts';
import type { FileInPlace } from './commands/check-plan.ts';
import type { Checker } from './commands/checker.ts';
import type { Controller } from './controller.ts';
import { type EvaluateDeps, takeOver } from './evaluate-all.ts';
import type { ReloadGroup } from './reload-group.ts';

export interface LastGoodDeps extends Pick<EvaluateDeps, 'locks' | 'writer'> {
  readonly files: RenderFiles;
  readonly records: Pick<Records, 'ofItems'>;
  readonly pauses: Pick<Pauses, 'reason'>;
  readonly checker: Checker;
  readonly policy: Pick<Policy, 'runsCommands'>;
}

/**
 * Returns why it may not, or undefined if all files are confetd's own or paused, none is in the middle of a change, and they
 * pass their checks. `parents` are the resources with a `for_each`. Never rejects.
 */
export async function problemOfFilesInPlace(
  controller: Controller,
  parents: readonly Resource[],
  deps: LastGoodDeps,
): Promise<string | undefined> {
  try {
    const files = [...controller.files];
    for (const group of new Set(files.flatMap((file) => controller.groupOf(file) ?? []))) {
      const problem = await group.exclusively(() => problemOfGroup(group, deps));
      if (problem !== undefined) return problem;
    }
    return await problemOfItems(parents, files, deps);
  } catch (error) {
    return messageOf(error);
  }
}

async function problemOfGroup(group: ReloadGroup, deps: LastGoodDeps): Promise<string | undefined> {
  const { checker, policy } = deps;
  const inPlace: FileInPlace[] = [];
  const failures = new Map<string, Reason>();
  for (const file of group.managedFiles) {
    const { dest, record } = file;
    // A change was interrupted, so the files in place may be a mix of two versions. `takeOver` can restore a single
    // file, but only a journal tells which other files the change has replaced.
    if (!group.isIdle || (group.managedFiles.size > 1 && (await deps.writer.isInterrupted(file.resource))))
      return `a change of ${dest} was interrupted`;
    await takeOver(file, deps);
    if (file.resource.absent) continue;
    const content = (await tryReadDestination(dest, deps.files))?.content;
    if (content === undefined) return missing(dest);
    await record.load();
    if (file.isUnmanaged && deps.pauses.reason(dest) === undefined)
      return `nothing shows that confetd has rendered ${dest}`;
    if (!policy.runsCommands) continue;
    const resource = inRole(file.resource, [content]);
    const revision = record.value.applied?.revision ?? 0;
    inPlace.push({ file, resource, revision, isChecked: false });
    // `checkInPlace` leaves out the `check_cmd` of a file without a service, so that command runs here.
    if (resource.service !== undefined || resource.checkCmd === undefined) continue;
    const checked = await checker.check(file, dest, content, revision, resource);
    if (checked.result === 'failed') failures.set(dest, checked.reason);
  }
  const [failed] = [...failures, ...(await checker.checkInPlace(inPlace)).failures];
  return failed && `${failed[0]}: ${describeReason(failed[1], failed[0])}`;
}

/** Only the records of an earlier run tell which items there are. */
async function problemOfItems(
  parents: readonly Resource[],
  files: readonly ManagedFile[],
  deps: LastGoodDeps,
): Promise<string | undefined> {
  const [first] = parents;
  if (first === undefined) return undefined;
  const names = new Set(parents.map(({ name }) => name));
  const items = (await deps.records.ofItems()).filter(
    ({ value: { item, applied } }) => names.has(item?.of ?? '') && applied?.sha256,
  );
  if (items.length === 0 && files.every(({ record }) => record.value.applied === undefined))
    return `no state directory shows which files the for_each of ${first.name} has`;
  for (const { dest } of items)
    if ((await tryReadDestination(dest, deps.files)) === undefined) return missing(dest);
  return undefined;
}

function missing(dest: string): string {
  return `${dest} doesn't exist, or can't be read`;
}
