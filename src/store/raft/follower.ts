import { assert } from '../../lib/index.ts';
import { type Message, MessageType } from '../../proto/generated/raft.ts';
import { snapshotMetadata } from './log.ts';
import type { RaftState } from './state.ts';

/** Handles APP: entries of the leader that follow one that both logs should contain (Raft paper, figure 2). */
export function onAppend(raft: RaftState, message: Message): void {
  // The leader sets `unanswered` on an append that needs no acknowledgement.
  const { log } = raft;
  const { index: previous, logTerm, entries } = message;
  if (previous < log.committed) {
    // An outdated message: the leader has all entries that are committed here.
    if (!message.commitOnly) raft.acknowledge(message.from, log.committed);
    return;
  }
  if (!log.matches(previous, logTerm)) {
    // The last index at which the logs may agree, that is, where our entry's term isn't higher than theirs. Saves one
    // round trip per entry.
    const hint = log.findConflictByTerm(previous, logTerm);
    raft.sendAfterWrite(MessageType.APP_RESP, message.from, {
      reject: true,
      index: previous,
      rejectHint: hint,
      logTerm: log.term(hint) ?? 0,
    });
    return;
  }
  assert(
    entries.length === 0 || entries[0]?.index === previous + 1,
    'an append whose entries do not follow its index',
  );
  log.append(entries);
  const last = previous + entries.length;
  // Our log may differ after these entries, so the leader's commit index applies only up to the last of them.
  log.commitTo(Math.min(message.commit, last));
  if (!message.commitOnly) raft.acknowledge(message.from, last);
}

export function onHeartbeat(raft: RaftState, message: Message): void {
  raft.log.commitTo(message.commit);
  // This response makes no statement about durability, so it needn't wait for the disk, which would delay reads.
  raft.send(MessageType.HEARTBEAT_RESP, message.from, { context: message.context });
}

/** Handles SNAP: the leader no longer has the entries that this member needs (Raft paper, section 7). */
export function onSnapshot(raft: RaftState, message: Message): void {
  raft.acknowledge(message.from, restore(raft, message));
}

/** Returns the index up to which the log agrees with the leader's afterwards. */
function restore(raft: RaftState, { snapshot }: Message): number {
  const { log, membership } = raft;
  assert(snapshot !== undefined, 'a snapshot message without a snapshot');
  const { index, term, confState } = snapshotMetadata(snapshot);
  assert(confState !== undefined, 'a snapshot without a configuration');
  if (index <= log.committed) return log.committed;
  if (log.matches(index, term)) {
    // The log already contains everything; only the commit index was missing.
    log.commitTo(index);
    return log.committed;
  }
  log.restore(snapshot);
  membership.set(confState, index);
  return index;
}
