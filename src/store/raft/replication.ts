import { type Entry, type EntryType, MessageType } from '../../proto/generated/raft.ts';
import { payloadBytes, snapshotMetadata } from './log.ts';
import type { Progress } from './progress.ts';
import type { RaftState } from './state.ts';

const NO_ENTRIES: Entry[] = [];

/** Appends a leader's new entries (Raft paper, section 5.3) with the next indexes and its current term. */
export function appendEntries(raft: RaftState, type: EntryType, data: readonly Buffer[]): void {
  const { log, term } = raft;
  let index = log.lastIndex;
  for (const bytes of data) {
    index++;
    log.push({ type, term, index, data: bytes });
    raft.uncommittedBytes += bytes.length;
  }
  raft.sendDue = true;
}

/** Sends every follower the entries it lacks, up to its limits. */
export function sendAppends(raft: RaftState): void {
  raft.sendDue = false;
  for (const progress of raft.membership.progress.values()) {
    if (progress.id === raft.id) continue;
    // Ends at the latest when the inflight limit is reached.
    while (sendAppend(raft, progress, false) && progress.state === 'replicate') {}
  }
}

/**
 * Sends one append (or snapshot) to one follower. Without `sendIfEmpty`, nothing is sent if there are neither entries
 * nor a new commit index. Returns whether a message was sent.
 */
export function sendAppend(raft: RaftState, progress: Progress, sendIfEmpty: boolean): boolean {
  if (progress.paused) return false;
  const { log, config } = raft;
  const previous = progress.next - 1;
  const commit = Math.min(log.committed, previous);
  const hasEntries = log.lastIndex > previous && !progress.inflights.full;
  if (!hasEntries && !sendIfEmpty && commit <= progress.sentCommit) return false;
  const previousTerm = log.term(previous);
  if (previousTerm === undefined) return sendSnapshot(raft, progress);
  const entries = hasEntries ? log.entriesFrom(progress.next, config.maxMessageBytes) : NO_ENTRIES;
  if (entries === 'compacted') return sendSnapshot(raft, progress);
  // Wait until the entries have been fetched: the response to an empty append would only lead back here.
  if (entries === 'on disk') return false;
  raft.send(MessageType.APP, progress.id, {
    index: previous,
    logTerm: previousTerm,
    entries,
    commit: log.committed,
    // An append that only advances the commit index needs no response: the follower has acknowledged its entries, or
    // will. A lost acknowledgement is detected after the next heartbeat.
    commitOnly: entries.length === 0 && !sendIfEmpty && progress.state === 'replicate',
  });
  progress.sent(previous + entries.length, payloadBytes(entries), log.committed);
  return true;
}

function sendSnapshot(raft: RaftState, progress: Progress): boolean {
  // The member may be down or about to stop, and a snapshot is too large to be sent in vain.
  if (!progress.recentActive || raft.membership.isDeparting(progress.id)) return false;
  const snapshot = raft.log.snapshot();
  if (snapshot === undefined) return false;
  raft.send(MessageType.SNAP, progress.id, { snapshot });
  progress.becomeSnapshot(snapshotMetadata(snapshot).index);
  return true;
}

/** Sends a heartbeat to every follower, which also carries the active read round. */
export function sendHeartbeats(raft: RaftState, kind: 'periodic' | 'read round'): void {
  const { context } = raft.reads;
  for (const progress of raft.membership.progress.values()) {
    if (progress.id === raft.id) continue;
    if (kind === 'periodic') progress.recheck = true;
    else if (progress.isLearner) continue;
    raft.send(MessageType.HEARTBEAT, progress.id, {
      // Limited to what the follower is known to have: it must not commit entries that its log may not contain.
      commit: Math.min(progress.match, raft.log.committed),
      context,
    });
  }
}

/**
 * Commits entries that are durable on a majority of the voters if the last one is from the current term: entries of
 * older terms are committed only through a newer one (Raft paper, section 5.4.2, figure 8).
 */
export function advanceCommit(raft: RaftState): void {
  const { log } = raft;
  const index = raft.membership.quorumMatch();
  if (index <= log.committed || log.term(index) !== raft.term) return;
  log.commitTo(index);
  raft.sendDue = true;
}

/** Counts the leader's own durable entries towards the majority. */
export function acknowledgeOwnLog(raft: RaftState): void {
  if (raft.role !== 'leader') return;
  if (raft.membership.progress.get(raft.id)?.acknowledge(raft.log.durableIndex)) advanceCommit(raft);
}
