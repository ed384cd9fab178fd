import { isRestoredSince, type Snapshot, type SourcePosition } from '../../../backends/index.ts';
import { clusterOf } from '../../../lib/index.ts';
import { hasHistory } from '../../key-loss/index.ts';
import type { GuardReason } from '../../model/index.ts';

export type SourceChange = Extract<GuardReason, { code: 'SourceChanged' }>;

/** What a host knows of a store. `revision` is the newest one that it has seen. */
export interface KnownStore extends SourcePosition {
  /** Whether the store has ever been written to, unlike the one that installing the package starts. */
  readonly isUsed: boolean;
}

export const NO_STORE: KnownStore = { origin: '', revision: 0, isUsed: false };

/** The store has the same origin as before, but has lost changes. Its revision soon exceeds theirs, which hides the loss. */
export const LOST_REVISION: SourceChange = { code: 'SourceChanged', kind: 'lostRevision' };

/** What a snapshot shows of its store. A backend without a history can't be restored, so it counts as unused. */
export function storeOf(snapshot: Snapshot): KnownStore {
  const { origin, restoredAt, pairs, layers } = snapshot;
  if (!hasHistory(origin)) return { ...NO_STORE, origin };
  const revision = Math.max(snapshot.revision, snapshot.currentRevision ?? 0);
  // With several backends, the keys may be those of another one.
  const isUsed = revision > 1 || (layers === undefined && pairs.length > 0);
  return { origin, revision, restoredAt, isUsed };
}

/** How a store was restored or replaced; undefined if nothing shows that. A lower revision doesn't: a member may lag. */
export function changeBetween(known: SourcePosition, found: SourcePosition): SourceChange | undefined {
  const [code, before, now] = ['SourceChanged', known.origin, found.origin] as const;
  if (now === before) return isRestoredSince(known, found) ? LOST_REVISION : undefined;
  return clusterOf(now) === clusterOf(before)
    ? { code, kind: 'restored' }
    : { code, kind: 'otherCluster', before, now };
}

/** Adds what was found later in the same store. */
export function merged(known: KnownStore, found: KnownStore): KnownStore {
  return {
    origin: known.origin,
    revision: Math.max(known.revision, found.revision),
    restoredAt: found.restoredAt ?? known.restoredAt,
    isUsed: known.isUsed || found.isUsed,
  };
}
