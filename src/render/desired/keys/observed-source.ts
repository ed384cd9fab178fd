import { isRestoredSince, type Source, type SourceListener } from '../../../backends/index.ts';
import { hasHistory } from '../../key-loss/index.ts';
import type { SourceGuard } from './source-guard.ts';

/**
 * Returns a source that shows the guard each event before the subscriber gets it. A subscription of the guard's own
 * wouldn't do, because a file or a hook might get the keys of a restored store first.
 */
export function observedSource(source: Source, guard: SourceGuard): Source {
  return {
    name: source.name,
    history: source.history,
    canResume: source.canResume,
    mayDeny: source.mayDeny,
    load: (subtrees, signal) => source.load(subtrees, signal),
    subscribe: (subtrees, listener) => source.subscribe(subtrees, observing(listener, guard)),
    close: () => source.close(),
  };
}

function observing(listener: SourceListener, guard: SourceGuard): SourceListener {
  let origin = '';
  // Subscriptions overtake each other, so a snapshot is compared only with what the host had seen when its subscription
  // began, and with what that subscription has delivered itself.
  let { seen } = guard;
  let seenBeforeSnapshot = seen;
  /** Raises `seen`. Returns false if the revision isn't one of the host's present store. */
  const reach = (revision: number): boolean => {
    const { history } = guard.seen;
    if (origin !== history.store.origin || !hasHistory(origin)) return false;
    seen = { history, revision: Math.max(revision, seen.history === history ? seen.revision : 0) };
    return true;
  };
  // Only hooks resume at a saved revision. After an operator has accepted a store that has lost revisions, that
  // position means nothing. So they are told that the store was restored then, and report a gap instead of resuming.
  const isHook = listener.resumeFrom !== undefined;
  return {
    acceptsDenials: listener.acceptsDenials,
    connected: (description) => listener.connected(description),
    disconnected: (...outage) => listener.disconnected(...outage),
    ...(isHook && {
      resumeFrom: () => {
        const from = listener.resumeFrom?.();
        return from && isRestoredSince(from, { ...from, restoredAt: guard.acceptedAt }) ? undefined : from;
      },
    }),
    snapshot: (snapshot) => {
      origin = snapshot.origin;
      seenBeforeSnapshot = seen;
      guard.onSnapshot(snapshot, seenBeforeSnapshot);
      reach(snapshot.currentRevision ?? snapshot.revision);
      const restoredAt = Math.max(snapshot.restoredAt ?? 0, guard.acceptedAt);
      const { abandoned } = guard.seen.history;
      listener.snapshot(isHook ? { ...snapshot, restoredAt, abandoned } : snapshot);
    },
    changes: (batch) => {
      if (reach(batch.revision)) guard.onChanges(batch.revision, batch.changes.length > 0);
      listener.changes(batch);
    },
    newest: (revision) => {
      guard.onNewest(revision, seenBeforeSnapshot);
      // If the guard has just found a lost revision, it has begun a new history. The next snapshot must be compared
      // with a revision of that one, or a second loss would go unnoticed.
      if (seen.history !== guard.seen.history) reach(revision);
      listener.newest?.(revision);
    },
  };
}
