import { EntryType, type Message, MessageType } from '../../proto/generated/raft.ts';
import { NO_BYTES } from './message.ts';
import { voteResult } from './quorum.ts';
import { acknowledgeOwnLog, appendEntries } from './replication.ts';
import type { RaftState } from './state.ts';
import { NONE, type NodeId } from './types.ts';

/**
 * - pre-vote: asks whether it could win, without increasing its term (Raft thesis, section 9.6).
 * - election: a real election.
 * - transfer: an election requested by the leader, so others vote even though they have an active leader (section 3.10).
 */
export type Campaign = 'pre-vote' | 'election' | 'transfer';

const TRANSFER_CONTEXT = Buffer.from('transfer');

/** Starts an election, unless this member can't become leader. */
export function campaign(raft: RaftState, kind: Campaign): void {
  if (raft.role === 'leader' || !raft.promotable || hasUnappliedConfChange(raft)) return;
  if (kind === 'pre-vote') becomePreCandidate(raft);
  else becomeCandidate(raft);
  const { log } = raft;
  const position = { index: log.lastIndex, logTerm: log.lastTerm };
  for (const id of raft.membership.voters) {
    if (id === raft.id) continue;
    if (kind === 'pre-vote') raft.send(MessageType.PRE_VOTE, id, { ...position, term: raft.term + 1 });
    // Sent after the write: a member that restarted and had forgotten the term or the end of its log could otherwise
    // use these votes again.
    else {
      const context = kind === 'transfer' ? TRANSFER_CONTEXT : NO_BYTES;
      raft.sendAfterWrite(MessageType.VOTE, id, { ...position, context });
    }
  }
  // A pre-vote makes no promise, so the member's own counts immediately; a real vote counts only once it is durable.
  if (kind === 'pre-vote') countVote(raft, raft.id, true);
}

/** With a configuration known to be outdated, majorities might not overlap. */
function hasUnappliedConfChange({ log, config }: RaftState): boolean {
  for (const index of log.unappliedConfChanges(config.maxCommittedBytes)) return index <= log.committed;
  return false;
}

function becomePreCandidate(raft: RaftState): void {
  raft.reset(raft.term);
  raft.role = 'pre-candidate';
}

function becomeCandidate(raft: RaftState): void {
  raft.reset(raft.term + 1);
  raft.role = 'candidate';
  raft.vote = raft.id;
}

/** Counts a candidate's vote for itself, which is now durable. */
export function countOwnVote(raft: RaftState, term: number, vote: NodeId): void {
  if (raft.role === 'candidate' && term === raft.term && vote === raft.id) countVote(raft, raft.id, true);
}

/** Handles a response to VOTE or PRE_VOTE. */
export function onVoteResponse(raft: RaftState, message: Message): void {
  const expected = raft.role === 'pre-candidate' ? MessageType.PRE_VOTE_RESP : MessageType.VOTE_RESP;
  if (message.type === expected) countVote(raft, message.from, !message.reject);
}

/** Only the first response of each member counts. */
function countVote(raft: RaftState, from: NodeId, granted: boolean): void {
  if (!raft.votes.has(from)) raft.votes.set(from, granted);
  const result = voteResult(raft.membership.voters, raft.votes);
  if (result === 'lost') raft.becomeFollower(raft.term, NONE);
  if (result !== 'won') return;
  if (raft.role === 'pre-candidate') campaign(raft, 'election');
  else becomeLeader(raft);
}

function becomeLeader(raft: RaftState): void {
  raft.reset(raft.term);
  raft.role = 'leader';
  raft.leader = raft.id;
  const { log } = raft;
  raft.membership.resetProgress(log.lastIndex);
  raft.membership.progress.get(raft.id)?.becomeReplicate();
  // An uncommitted entry of an older term may be a configuration change; committing this one commits them all.
  raft.termStart = log.lastIndex + 1;
  raft.pendingConfIndex = raft.termStart;
  appendEntries(raft, EntryType.NORMAL, [NO_BYTES]);
  acknowledgeOwnLog(raft);
}

/**
 * Whether to ignore a request: a member that has an active leader doesn't help to depose it, so that members that were
 * partitioned or removed can't disrupt the cluster (Raft thesis, sections 4.2.3 and 6.4.1).
 */
export function isDisruptive(raft: RaftState, message: Message): boolean {
  return (
    raft.leader !== NONE &&
    raft.electionElapsed < raft.config.electionTicks &&
    !message.context.equals(TRANSFER_CONTEXT)
  );
}

/** Handles VOTE or PRE_VOTE (Raft paper, sections 5.2 and 5.4.1), whose term is not lower than ours. */
export function onVoteRequest(raft: RaftState, message: Message): void {
  const isPreVote = message.type === MessageType.PRE_VOTE;
  const response = isPreVote ? MessageType.PRE_VOTE_RESP : MessageType.VOTE_RESP;
  const canVote =
    raft.vote === message.from ||
    (raft.vote === NONE && raft.leader === NONE) ||
    (isPreVote && message.term > raft.term);
  if (!canVote || !raft.log.isUpToDate(message.index, message.logTerm)) {
    raft.sendAfterWrite(response, message.from, { reject: true });
    return;
  }
  if (!isPreVote) {
    raft.electionElapsed = 0;
    raft.vote = message.from;
  }
  // A granted pre-vote has the requested term, which isn't ours.
  raft.sendAfterWrite(response, message.from, { term: message.term });
}

/** The leader asks this member to take over immediately. */
export function onTimeoutNow(raft: RaftState): void {
  campaign(raft, 'transfer');
}
