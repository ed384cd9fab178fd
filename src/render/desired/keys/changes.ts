import {
  type ChangeBatch,
  cleanKey,
  isHiddenKey,
  type KeyUpdate,
  keyOfChange,
  type Mirror,
  revisionOfChange,
} from '../../../backends/index.ts';
import type { ChangedKey } from '../../../proto/generated/render.ts';

/** A range of revisions, both ends inclusive. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

export const UNKNOWN_ORIGIN = { changedBy: undefined, changedAt: 0 } as const;

/** The keys in the mirror have changed. */
export interface KeysChanged {
  readonly type: 'keys';
  /** The revisions since the previous notification. */
  readonly range: Range;
  /** The changed keys; undefined if all were loaded again. */
  readonly names: ReadonlySet<string> | undefined;
  /** The changed names, grouped by revision; undefined if they all belong to one revision, or if their revisions aren't known. */
  readonly namesByRevision?: ReadonlyMap<number, ReadonlySet<string>> | undefined;
  /** The names that were deleted without a known cause, and the `Mirror.version` since then. */
  readonly unexplained?: { readonly names: ReadonlySet<string>; readonly version: number } | undefined;
  /** The revisions don't continue the previous ones, because the source is another one or was restored. */
  readonly isOtherHistory: boolean;
  /** Commit time as far as this host knows: Clock.monotonicMs(), and Unix milliseconds. */
  readonly committedAtMs: number;
  readonly committedAt: number;
  /** Describes the change of one of the names. */
  of(name: string): ChangedKey;
}

/** See {@link KeysChanged.namesByRevision}. */
export function namesByRevision(
  { changes }: ChangeBatch,
  { from, to }: Range,
): KeysChanged['namesByRevision'] {
  if (from === to) return undefined;
  const found = new Map<number, Set<string>>();
  for (const change of changes) {
    const [name, modRevision] = [cleanKey(keyOfChange(change)), revisionOfChange(change)];
    if (modRevision < from || modRevision > to) return undefined;
    if (!isHiddenKey(name)) found.set(modRevision, (found.get(modRevision) ?? new Set()).add(name));
  }
  return found;
}

/** Describes the change of a key in a batch that was just applied to the mirror. */
export function changedKey(name: string, batch: ChangeBatch, mirror: Pick<Mirror, 'get'>): ChangedKey {
  const pair = mirror.get(name);
  const isDeletion = (change: KeyUpdate): boolean =>
    change.type === 'delete' && cleanKey(change.key) === name;
  const deletion = pair === undefined ? batch.changes.findLast(isDeletion) : undefined;
  const revision = pair?.modRevision ?? (deletion === undefined ? 0 : revisionOfChange(deletion));
  return {
    key: name,
    revision,
    deleted: pair === undefined,
    ...(batch.origins?.get(revision) ?? UNKNOWN_ORIGIN),
  };
}
