import { inKeyRanges } from '../../backends/index.ts';
import type { ByteString } from '../../lib/index.ts';
import { PreviewedFile_Effect as Effect, type PreviewedFile } from '../../proto/generated/render.ts';
import { decodeUtf8 } from '../api/bytes.ts';
import type { HistoryChange } from '../api/history.ts';
import type { KeyWrite } from '../api/kv.ts';
import type { HostView } from './host.ts';
import { findFile } from './paths.ts';
import { copiesOf } from './places.ts';

type File = Pick<PreviewedFile, 'dest' | 'subtrees' | 'effect'>;
type Write = Pick<KeyWrite, 'key' | 'value'>;

/** All changes after the revision `since`, newest first. */
export interface ChangesSince {
  readonly since: number;
  readonly changes: readonly Pick<HistoryChange, 'key' | 'revision' | 'value' | 'previous'>[];
}

/** What pending writes do to one file on the hosts that have it. */
export interface FileImpact {
  readonly changing: readonly string[];
  /** Hosts that have kept an earlier version of the file, which is the one that the writes lead to. */
  readonly unchanged: readonly string[];
}

/**
 * Returns the revision of a file that a host has kept although its keys have changed; undefined if it isn't certain that
 * the host has kept one. After a failed reload, for example, the new file may be in place.
 */
export function keptRevision({ details }: HostView, dest: string | undefined): number | undefined {
  const file = details?.list.find((one) => one.dest === dest && one.name !== undefined);
  if (file === undefined) return undefined;
  const { code, rolledBack } = file.reason;
  const isKept =
    file.state === 'failed'
      ? rolledBack || ['CheckFailed', 'TemplateFailed', 'GroupRolledBack'].includes(code)
      : file.state === 'pending'
        ? code === 'RolloutWait'
        : code !== 'Modified';
  return (isKept && file.revision) || undefined;
}

/** A preview compares with the serving host's file, but after a failed check or rollout, hosts have different files. */
export function fileImpact(
  { dest, subtrees, effect }: File,
  views: readonly HostView[],
  writes: readonly Write[],
  history: ChangesSince | undefined,
  isServingHost: (name: string) => boolean,
): FileImpact {
  const changing: string[] = [];
  const unchanged: string[] = [];
  const paths = copiesOf([dest], views);
  const hasKeptKeys = (view: HostView) => {
    const kept = keptRevision(view, findFile(view.files, paths));
    return kept !== undefined && history !== undefined && restores(kept, subtrees, writes, history);
  };
  // If the same keys lead to another file than the serving host has kept, its template has changed since.
  const hasNewTemplate =
    effect !== Effect.UNCHANGED && views.some((view) => isServingHost(view.host.name) && hasKeptKeys(view));
  for (const view of views) {
    const path = findFile(view.files, paths);
    if (path === undefined) continue;
    const isUnchanged = isServingHost(view.host.name)
      ? effect === Effect.UNCHANGED && keptRevision(view, path) !== undefined
      : !hasNewTemplate && hasKeptKeys(view);
    (isUnchanged ? unchanged : changing).push(view.host.name);
  }
  return { changing, unchanged };
}

/** Whether a file changes on some host. If the serving host has kept the proposed version, other hosts may not have. */
export function changesAnywhere({ effect }: File, { changing, unchanged }: FileImpact): boolean {
  return effect === Effect.UNCHANGED
    ? changing.length > 0 && unchanged.length > 0
    : changing.length > 0 || unchanged.length === 0;
}

/** Whether after the writes all keys of the subtrees have the values that they had at a revision. */
function restores(
  revision: number,
  subtrees: readonly string[],
  writes: readonly Write[],
  { since, changes }: ChangesSince,
): boolean {
  if (revision < since) return false;
  const isUsed = ({ key }: Pick<Write, 'key'>) => inKeyRanges(subtrees, decodeUtf8(key) ?? key);
  const later = changes.filter((change) => change.revision > revision && isUsed(change));
  // In a map, the last entry of each key counts.
  const before = new Map(later.map(({ key, previous }) => [key, previous]));
  const after = new Map<ByteString, ByteString | undefined>(
    [...later.toReversed(), ...writes.filter(isUsed)].map(({ key, value }) => [key, value]),
  );
  return after.size > 0 && [...after].every(([key, value]) => before.has(key) && before.get(key) === value);
}
