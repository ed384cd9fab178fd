import { AssertionError } from '../../lib/index.ts';
import { type Message, MessageType } from '../../proto/generated/raft.ts';
import { isDisruptive, onTimeoutNow, onVoteRequest, onVoteResponse } from './election.ts';
import { onAppend, onHeartbeat, onSnapshot } from './follower.ts';
import { onAppendResponse, onHeartbeatResponse, onReadIndex } from './leader.ts';
import type { RaftState } from './state.ts';
import { NONE } from './types.ts';

type Handler = (raft: RaftState, message: Message) => void;
/** Messages without a handler are late responses from an earlier role, or irrelevant for this one. */
type Handlers = { readonly [Type in MessageType]?: Handler };

const LEADER: Handlers = {
  [MessageType.APP_RESP]: onAppendResponse,
  [MessageType.HEARTBEAT_RESP]: onHeartbeatResponse,
  [MessageType.READ_INDEX]: onReadIndex,
  [MessageType.APP]: failOnSecondLeader,
  [MessageType.HEARTBEAT]: failOnSecondLeader,
  [MessageType.SNAP]: failOnSecondLeader,
};

const CANDIDATE: Handlers = {
  [MessageType.VOTE_RESP]: onVoteResponse,
  [MessageType.PRE_VOTE_RESP]: onVoteResponse,
  [MessageType.APP]: fromLeader(onAppend),
  [MessageType.HEARTBEAT]: fromLeader(onHeartbeat),
  [MessageType.SNAP]: fromLeader(onSnapshot),
};

const FOLLOWER: Handlers = {
  [MessageType.APP]: fromLeader(onAppend),
  [MessageType.HEARTBEAT]: fromLeader(onHeartbeat),
  [MessageType.SNAP]: fromLeader(onSnapshot),
  [MessageType.TIMEOUT_NOW]: onTimeoutNow,
  [MessageType.READ_INDEX_RESP]: onReadIndexResponse,
};

const HANDLERS = { leader: LEADER, candidate: CANDIDATE, 'pre-candidate': CANDIDATE, follower: FOLLOWER };

/** Messages sent by a leader, candidate or follower; all other types are for the application, whatever their term. */
const CORE_MESSAGES: ReadonlySet<MessageType> = new Set([
  MessageType.APP,
  MessageType.APP_RESP,
  MessageType.VOTE,
  MessageType.VOTE_RESP,
  MessageType.SNAP,
  MessageType.HEARTBEAT,
  MessageType.HEARTBEAT_RESP,
  MessageType.TIMEOUT_NOW,
  MessageType.READ_INDEX,
  MessageType.READ_INDEX_RESP,
  MessageType.PRE_VOTE,
  MessageType.PRE_VOTE_RESP,
]);

/** Handles a message from another member (Raft paper, figure 2, "rules for servers"). */
export function step(raft: RaftState, message: Message): void {
  if (message.to !== raft.id || !CORE_MESSAGES.has(message.type)) return;
  if (message.term < raft.term) {
    respondToStaleTerm(raft, message);
    return;
  }
  if (message.term > raft.term && !enterTerm(raft, message)) return;
  const { type } = message;
  if (type === MessageType.VOTE || type === MessageType.PRE_VOTE) onVoteRequest(raft, message);
  else HANDLERS[raft.role][type]?.(raft, message);
}

/** Handles the newer term of a message. Returns false if the message must be ignored. */
function enterTerm(raft: RaftState, message: Message): boolean {
  const { type, term } = message;
  const isRequest = type === MessageType.VOTE || type === MessageType.PRE_VOTE;
  if (isRequest && isDisruptive(raft, message)) return false;
  // Neither a pre-vote request nor a granted pre-vote changes the term.
  if (type === MessageType.PRE_VOTE) return true;
  if (type === MessageType.PRE_VOTE_RESP && !message.reject) {
    return raft.role === 'pre-candidate' && term === raft.term + 1;
  }
  raft.becomeFollower(term, NONE);
  return true;
}

/** The sender doesn't know our term. The response makes a deposed leader step down and a candidate catch up. */
function respondToStaleTerm(raft: RaftState, { type, from }: Message): void {
  if (type === MessageType.APP || type === MessageType.HEARTBEAT || type === MessageType.SNAP) {
    raft.sendAfterWrite(MessageType.APP_RESP, from, { reject: true });
  } else if (type === MessageType.PRE_VOTE) {
    raft.sendAfterWrite(MessageType.PRE_VOTE_RESP, from, { reject: true });
  }
}

/** The sender of appends, heartbeats or snapshots is the leader of this term. */
function fromLeader(handler: Handler): Handler {
  return (raft, message) => {
    if (raft.role !== 'follower') raft.becomeFollower(raft.term, message.from);
    raft.electionElapsed = 0;
    raft.leader = message.from;
    handler(raft, message);
  };
}

function failOnSecondLeader(raft: RaftState, message: Message): never {
  throw new AssertionError(`two leaders in term ${raft.term}: ${raft.id} and ${message.from}`);
}

/** Handles READ_INDEX_RESP. */
function onReadIndexResponse(raft: RaftState, { context, index }: Message): void {
  raft.readStates.push({ context, index });
}
