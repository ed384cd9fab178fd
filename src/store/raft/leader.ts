import { assert } from '../../lib/index.ts';
import { type Message, MessageType } from '../../proto/generated/raft.ts';
import type { Progress } from './progress.ts';
import type { ConfirmedReads } from './readonly.ts';
import { advanceCommit, sendAppend, sendHeartbeats } from './replication.ts';
import type { RaftState } from './state.ts';
import { NONE, type NodeId } from './types.ts';

/** One tick of a leader's clock: sends heartbeats and checks that a majority still responds. */
export function tickLeader(raft: RaftState): void {
  raft.electionElapsed++;
  raft.heartbeatElapsed++;
  if (raft.electionElapsed >= raft.config.electionTicks) {
    raft.electionElapsed = 0;
    // The transfer took too long, so proposals are accepted again (Raft thesis, section 3.10).
    raft.transferee = NONE;
    if (!raft.membership.checkQuorum(raft.id)) {
      // Without a quorum the leader can't serve requests, and its clients should try another member (Raft thesis,
      // section 6.2).
      raft.becomeFollower(raft.term, NONE);
      return;
    }
  }
  if (raft.heartbeatElapsed >= raft.config.heartbeatTicks) {
    raft.heartbeatElapsed = 0;
    sendHeartbeats(raft, 'periodic');
  }
}

/** Handles APP_RESP. */
export function onAppendResponse(raft: RaftState, message: Message): void {
  const progress = raft.membership.progress.get(message.from);
  if (progress === undefined) return;
  progress.recentActive = true;
  if (message.reject) onRejection(raft, progress, message);
  else onAcknowledgement(raft, progress, message.index);
}

function onRejection(raft: RaftState, progress: Progress, { index, rejectHint, logTerm }: Message): void {
  // The follower's hint includes its term at that index: our entries with a higher term can't be in its log (Raft
  // paper, 5.3).
  const hint = logTerm > 0 ? raft.log.findConflictByTerm(rejectHint, logTerm) : rejectHint;
  if (progress.decreaseTo(index, hint)) sendAppend(raft, progress, true);
}

function onAcknowledgement(raft: RaftState, progress: Progress, index: number): void {
  const { log } = raft;
  assert(index <= log.lastIndex, `member ${progress.id} acknowledged entry ${index}, which was never sent`);
  const hasAdvanced = progress.acknowledge(index);
  if (!hasAdvanced && !(progress.state === 'probe' && index === progress.match)) return;
  if (progress.state === 'replicate') {
    progress.inflights.freeUpTo(index);
  } else if (progress.state === 'probe' || progress.match + 1 >= log.firstIndex) {
    // Also from state snapshot: however the follower got there, the log continues from this index.
    progress.becomeReplicate();
  }
  if (hasAdvanced) advanceCommit(raft);
  if (progress.next <= log.lastIndex || progress.sentCommit < log.committed) raft.sendDue = true;
  if (progress.id === raft.transferee) continueTransfer(raft, progress);
}

/** Handles HEARTBEAT_RESP. */
export function onHeartbeatResponse(raft: RaftState, message: Message): void {
  const { membership, log } = raft;
  const progress = membership.progress.get(message.from);
  if (progress === undefined) return;
  progress.recentActive = true;
  progress.probeSent = false;
  if (progress.recheck) {
    progress.recheck = false;
    // The follower is alive but lacks entries, so an append may have been lost. If so, it rejects an empty append after
    // the last index that was sent.
    if (progress.match < log.lastIndex || progress.state === 'probe') sendAppend(raft, progress, true);
  }
  const confirmed = raft.reads.acknowledge(message.from, message.context, membership.voters);
  if (confirmed !== undefined) respondToReads(raft, confirmed);
}

/** Handles READ_INDEX: a follower's request on behalf of its clients. */
export function onReadIndex(raft: RaftState, message: Message): void {
  // Requests beyond the limit are dropped, as if the network had lost them.
  raft.reads.add({ context: message.context, from: message.from });
}

/** Whether {@link advanceReads} has anything to do. */
export function readsDue(raft: RaftState): boolean {
  return (
    raft.role === 'leader' && raft.reads.hasWaiting && !raft.reads.isRoundActive && raft.hasCommittedInTerm
  );
}

/** Starts a round for all reads that arrived since the last one. */
export function advanceReads(raft: RaftState): void {
  if (raft.isOnlyVoter) {
    respondToReads(raft, raft.reads.takeWaiting(raft.log.committed));
    return;
  }
  raft.reads.begin(raft.id, raft.log.committed);
  sendHeartbeats(raft, 'read round');
}

export function respondToReads(raft: RaftState, { index, requests }: ConfirmedReads): void {
  for (const { context, from } of requests) {
    if (from === raft.id) raft.readStates.push({ context, index });
    else raft.send(MessageType.READ_INDEX_RESP, from, { context, index });
  }
}

/** Starts a leadership transfer. Returns false if `to` isn't another voter. */
export function transferLeadership(raft: RaftState, to: NodeId): boolean {
  const progress = raft.membership.progress.get(to);
  if (progress === undefined || progress.isLearner || to === raft.id) return false;
  if (raft.transferee === to) return true;
  // The transfer must finish within an election timeout.
  raft.electionElapsed = 0;
  raft.transferee = to;
  continueTransfer(raft, progress);
  return true;
}

/** When the target has the whole log, it may start its election immediately (Raft thesis, section 3.10). */
function continueTransfer(raft: RaftState, progress: Progress): void {
  if (progress.match === raft.log.lastIndex) raft.send(MessageType.TIMEOUT_NOW, progress.id);
  else raft.sendDue = true;
}
