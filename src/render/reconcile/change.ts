import { hash } from 'node:crypto';
import type { CommandSpec } from '../../lib/subprocess/index.ts';
import { inRole, type Resource, withUsedRole } from '../confdir/index.ts';
import { type Desired, type Dirty, fingerprint, type ManagedFile } from '../desired/index.ts';
import { type FileNow, type JournalEntry, type Observed, sha256 } from '../disk/index.ts';
import type { ChangeFacts } from '../model/index.ts';
import { changesetOf } from './group-files.ts';

/** A file that differs from what its template yields. The same object goes from the evaluation to the record. */
export interface Change extends ChangeFacts {
  readonly file: ManagedFile;
  /** The file's resource, with the role and the checks that apply to this change. See {@link assignRoles}. */
  resource: Resource;
  hasCombinedCheck: boolean;
  /** Why the file was evaluated. */
  readonly dirty: Dirty;
  /** What the file should be, and what was found at its destination. */
  readonly desired: Desired;
  readonly observed: Observed;
  /** Whether only an edit by hand is undone: nothing that the file is rendered from has changed. */
  readonly isDrift: boolean;
  /** The digest of the content that the change replaces; '' if there is none. */
  readonly replacedSha256: string;
  /** Whether `check_cmd` has run on the staged file. If not, the combined check has to run after the swap. */
  isChecked: boolean;
  /**
   * Set if a `check_cmd` that doesn't name the staged file (`blindCheckCmd`) has failed, perhaps because of the
   * previous file, which is all that it can see. The command then runs again after the swap, where it judges the new
   * file.
   */
  recheckCmd: CommandSpec | undefined;
  /** Clock.monotonicMs() of the swap; undefined unless this process has swapped the file. */
  swappedAtMs: number | undefined;
  /**
   * When an earlier process has swapped the file, in Unix milliseconds. Only set if nothing but this change has kept the
   * service from running with the applied content, so that `observed` shows what the change has replaced there.
   */
  readonly earlierSwapAt?: number | undefined;
}

export function newChange(
  file: ManagedFile,
  dirty: Dirty,
  { desired, observed, isDrift }: Pick<Change, 'desired' | 'observed' | 'isDrift'>,
): Change {
  const { dest } = file;
  const found = observed.file?.content;
  const resource = inRole(file.resource, [desired.content, found]);
  return {
    type: 'change',
    file,
    dest,
    resource,
    dirty,
    desired,
    observed,
    isDrift,
    replacedSha256: file.destination.disk?.sha256 ?? '',
    changeset: changesetOf(file.resource),
    digest: hash('sha256', `${fingerprint(file.resource)}\n${desired.version.sha256}`),
    restoreOnFailure: resource.service !== undefined || resource.rollbackOnReloadFailure,
    hasCombinedCheck: resource.combinedVerifyCmd !== undefined,
    rejection: file.rejection?.reason,
    isRepair: desired.version.sha256 === file.record.value.applied?.sha256,
    isGone: isGone(file, found),
    isForced: dirty.isForced,
    request: dirty.request,
    cause: dirty.commits,
    isChecked: false,
    recheckCmd: undefined,
    swappedAtMs: undefined,
  };
}

/** Gives changes the roles that their service has found for their files, and with those, other checks. */
export function assignRoles(
  changes: readonly Change[],
  roles: ReadonlyMap<string, string> | undefined,
): void {
  for (const change of changes) {
    const resource = withUsedRole(change.file.resource, roles?.get(change.dest));
    if (resource === change.file.resource) continue;
    change.resource = inRole(resource, []);
    change.hasCombinedCheck = change.resource.combinedVerifyCmd !== undefined;
  }
}

/** The change that an earlier process has begun. `swapped` is what is at the destination now. */
export function journaledChange(
  file: ManagedFile,
  entry: JournalEntry,
  swapped: FileNow | undefined,
): Change {
  const content = swapped?.content;
  const { path, previous, after: version, digest, restoreOnFailure } = entry;
  const desired = { content, version, revision: version.revision };
  // Only staging uses the wanted attributes, and a journaled change is past that step.
  const observed = {
    path,
    file: previous && { ...previous, changedAtMs: 0, modifiedAtMs: 0 },
    version: 'unknown',
    wanted: { mode: 0, uid: undefined, gid: undefined },
    missingAccounts: [],
  };
  const change = newChange(file, {}, { desired, observed, isDrift: false });
  // The journal doesn't say whether the check has passed before the swap.
  const recheckCmd = content && file.resource.blindCheckCmd;
  const earlierSwapAt = file.outdated?.isOnlySignalled === false ? undefined : swapped?.changedAtMs;
  // The record may have been saved before the crash, and then has the new version as the applied one.
  const recovered = { ...change, digest, restoreOnFailure, recheckCmd, earlierSwapAt, isRepair: false };
  return { ...recovered, replacedSha256: sha256(previous?.content) };
}

/** See `ChangeFacts.isGone`. `found` is the content at the destination; undefined if there is no file. */
function isGone({ rejection, record }: ManagedFile, found: Buffer | undefined): boolean {
  const applied = record.value.applied?.sha256;
  if (found === undefined) return rejection?.hasGoodFile ?? Boolean(applied);
  return found.length === 0 && Boolean(applied) && applied !== sha256(found);
}
