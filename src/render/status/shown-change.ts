// Selects the change of a file that `why` shows, and says what has become of it.

import { unifiedDiff } from '../../lib/diff/index.ts';
import {
  RenderWhyResponse_DiffOutcome as DiffOutcome,
  type ResourceStatus,
} from '../../proto/generated/render.ts';
import { isProblem, stateName } from '../../proto/index.ts';
import { isForeign, type ManagedFile, type RecordedChange } from '../desired/index.ts';
import { type RenderFiles, tryReadDestination } from '../disk/index.ts';

type ShownChange = RecordedChange & { readonly outcome: DiffOutcome; readonly overwritesEdit?: boolean };

/** What `resume` would write over the file as it is now. No event reports an edit by hand, so the file is read again. */
export async function changeAtResume(
  file: ManagedFile,
  { sensitive: isSensitive }: ResourceStatus,
  files: RenderFiles,
): Promise<ShownChange | undefined> {
  const { history, dest } = file;
  if (history.paused === undefined) return undefined;
  const { content: after, revision } = history.paused;
  const before = (await tryReadDestination(dest, files))?.content;
  if (before && after ? before.equals(after) : before === after) return undefined;
  const overwritesEdit = before !== undefined && isForeign(file, before);
  const change = history.changeOf({ before, after, revision, isSensitive }, overwritesEdit);
  return { ...change, outcome: DiffOutcome.WAITING, overwritesEdit };
}

/** Beside a problem, an earlier change would pass for its cause, or for what `resume` applies. So none is returned then. */
export function shownChange(
  { history: { written, unwritten }, destination, reason, reloadFailure }: ManagedFile,
  { status, reloadDue }: ResourceStatus,
): ShownChange | undefined {
  if (unwritten !== undefined) {
    // A scan finds an edit by hand without comparing the contents.
    const isEdited = destination.last !== undefined && destination.disk?.sha256 !== unwritten.baseSha256;
    const outcome = unwritten.isRejected ? DiffOutcome.REJECTED : DiffOutcome.WAITING;
    return isEdited ? undefined : { ...unwritten, outcome };
  }
  if (written === undefined) return undefined;
  if (reason === undefined && reloadFailure !== undefined)
    return { ...written, outcome: DiffOutcome.REJECTED };
  if (isProblem(stateName(status))) return undefined;
  return { ...written, outcome: reloadDue ? DiffOutcome.WAITING : DiffOutcome.APPLIED };
}

/** Returns a unified diff with the line numbers of the whole file; '' if the content isn't text. */
export function diffOf(
  dest: string,
  { before, after, skipped }: NonNullable<RecordedChange['excerpt']>,
): string {
  return (unifiedDiff(dest, before, after) ?? '').replace(
    /^@@ -(\d+)(,\d+)? \+(\d+)/gm,
    (_, old: string, count: string | undefined, now: string) =>
      `@@ -${Number(old) + skipped}${count ?? ''} +${Number(now) + skipped}`,
  );
}
