/**
 * Decides which commands examine new files, with which account, paths and timeout. Nothing is run here: `Checker` runs
 * the commands on the host, and `--check` runs them in a sandbox.
 */

import { isDeepStrictEqual } from 'node:util';
import { groupsOf } from '../../../lib/index.ts';
import { type CommandSpec, commandText, substituteDest } from '../../../lib/subprocess/index.ts';
import { checkUserOf, type Resource } from '../../confdir/index.ts';
import type { ManagedFile } from '../../desired/index.ts';

/** Like one with {{.dest}}, a command with "$CONFETD_DEST" verifies a single file. */
export const PER_FILE = /CONFETD_(SRC|DEST)/;

/** A file at its destination. `isChecked` is false if its check was left to its `combinedVerifyCmd`. */
export interface FileInPlace<File = ManagedFile> {
  readonly file: File;
  /** The file's resource with the settings of its role, if the file has a role. */
  readonly resource?: Resource;
  readonly revision: number;
  readonly isChecked: boolean;
  /** For messages that show one of its lines. */
  readonly content?: Buffer | undefined;
  /** See `Change.recheckCmd`. */
  readonly recheckCmd?: CommandSpec | undefined;
}

/** One run of a `check_cmd`, which examines a staged file, or of a `verify_cmd`, which examines files in place. */
export interface PlannedCheck<File = ManagedFile> {
  readonly kind: 'check' | 'verify';
  readonly command: CommandSpec;
  /** The files that have this command. */
  readonly files: readonly File[];
  /** The files whose paths the command gets: in a `[[group]]` all that were swapped, and otherwise `files`. */
  readonly inputs: readonly File[];
  /** The resource of the first of the `files`, in its role. */
  readonly resource: Resource;
  /** See `checkUserOf`. */
  readonly user: string | undefined;
  readonly timeoutMs: number;
  readonly revision: number;
}

/** The `check_cmd` of a file, if it has one. `resource` has the settings of the file's role. */
export function planCheck<File>(
  file: File,
  resource: Resource,
  revision: number,
): PlannedCheck<File> | undefined {
  const { checkCmd: command, checkTimeoutMs: timeoutMs } = resource;
  if (command === undefined) return undefined;
  const user = checkUserOf(resource, command);
  return { kind: 'check', command, files: [file], inputs: [file], resource, user, timeoutMs, revision };
}

/** The distinct verify commands of files that are swapped together. */
export function planVerification<File extends { readonly resource: Resource }>(
  swapped: readonly FileInPlace<File>[],
): readonly PlannedCheck<File>[] {
  const all = swapped.map(({ file }) => file);
  const found = new Map<string, PlannedCheck<File> & { readonly files: File[] }>();
  for (const { file, resource = file.resource, revision, isChecked, recheckCmd } of swapped) {
    const { combinedVerifyCmd, verifyCmd, roleVerifyCmd, dest, groupName } = resource;
    for (const spec of [isChecked ? undefined : combinedVerifyCmd, recheckCmd, verifyCmd, roleVerifyCmd]) {
      if (spec === undefined) continue;
      const command = substituteDest(spec, dest);
      const user = checkUserOf(resource, spec);
      const timeoutMs = spec === recheckCmd ? resource.checkTimeoutMs : resource.verifyTimeoutMs;
      const isPerFile = groupName === undefined && PER_FILE.test(commandText(command));
      const id = JSON.stringify([command, user, isPerFile ? dest : '']);
      const shared = found.get(id);
      if (shared === undefined) {
        const files = [file];
        const inputs = groupName === undefined ? files : all;
        found.set(id, { kind: 'verify', command, files, inputs, resource, user, timeoutMs, revision });
      } else {
        shared.files.push(file);
        found.set(id, {
          ...shared,
          timeoutMs: Math.max(shared.timeoutMs, timeoutMs),
          revision: Math.max(shared.revision, revision),
        });
      }
    }
  }
  return [...found.values()];
}

/**
 * All commands for files that are only proposed, each in its role. A file without content would be removed. A sandbox has
 * all new files in place from the start, so no check has to wait for the swap.
 */
export function planProposal<
  File extends { readonly resource: Resource; readonly content?: Buffer | undefined },
>(files: readonly File[], revision: number): readonly PlannedCheck<File>[] {
  const inPlace = files.map((file) => ({ file, revision, isChecked: file.content !== undefined }));
  const checks = inPlace.flatMap(({ file, isChecked }) =>
    isChecked ? (planCheck(file, file.resource, revision) ?? []) : [],
  );
  const groups = groupsOf(inPlace, ({ file }) => file.resource.groupName);
  return [...checks, ...groups.flatMap(planVerification)];
}

/** Whether a command is the `deferrableCheck` of a resource's service. One that the resource sets itself never is. */
export function isDeferrable(resource: Resource, command: CommandSpec | undefined): boolean {
  return (
    command !== undefined &&
    isDeepStrictEqual(command, resource.service?.deferrableCheck) &&
    !resource.ownCommands?.some((own) => isDeepStrictEqual(own, command))
  );
}
