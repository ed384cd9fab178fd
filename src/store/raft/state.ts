import { MessageType } from '../../proto/generated/raft.ts';
import { Membership } from './confchange.ts';
import { RaftLog } from './log.ts';
import { createMessage } from './message.ts';
import { ReadRounds } from './readonly.ts';
import { type Message, NONE, type NodeId, type RaftConfig, type ReadState, type Role } from './types.ts';

/**
 * One member's state (Raft paper, figure 2) and the messages it wants to send. The state transitions are in
 * election.ts, follower.ts, leader.ts and replication.ts; other modules use only {@link RawNode}.
 */
export class RaftState {
  readonly config: RaftConfig;
  readonly id: NodeId;
  readonly log: RaftLog;
  readonly membership: Membership;

  term: number;
  vote: NodeId;
  leader: NodeId = NONE;
  role: Role = 'follower';

  /** Ticks since the leader's last message; on a leader, ticks since its last quorum check. */
  electionElapsed = 0;
  /** Chosen randomly for each term, so that split votes don't repeat (section 5.2). */
  electionTimeout: number;
  heartbeatElapsed = 0;

  /** The votes received by a candidate. */
  readonly votes = new Map<NodeId, boolean>();

  // The following fields are used only by a leader.
  readonly reads = new ReadRounds();
  /** Bytes of this leader's proposals that haven't been handed out as committed. */
  uncommittedBytes = 0;
  /** Index of the empty entry at the start of the term. */
  termStart = 0;
  /**
   * The log may contain a configuration change up to this index: no other one is proposed until it has been applied.
   */
  pendingConfIndex = 0;
  /** The target of a leadership transfer (Raft thesis, section 3.10). */
  transferee: NodeId = NONE;
  /** Whether there may be something to send to followers. */
  sendDue = false;

  /** Messages that can be sent immediately. */
  messages: Message[] = [];
  /** Messages that are sent once the next write to the log is durable. */
  messagesAfterWrite: Message[] = [];
  readStates: ReadState[] = [];

  constructor(config: RaftConfig) {
    this.config = config;
    this.id = config.id;
    this.log = new RaftLog(config.storage, config.hardState.commit, config.applied);
    this.membership = new Membership(config.confState, config);
    const { term, vote } = config.hardState;
    // A write interrupted by a crash may have left entries of a term without the hard state that follows them. No vote
    // in that term was sent in this case.
    this.term = Math.max(term, this.log.lastTerm);
    this.vote = this.term === term ? vote : NONE;
    this.electionTimeout = this.#randomTimeout();
    this.#commitEarlierConfChanges();
  }

  /**
   * A configuration change is proposed only after the previous one has been applied, so all but the last one in a log
   * are committed, even if a crash destroyed the hard state that recorded it. Otherwise this member could campaign with
   * a configuration that is two changes old, whose majorities needn't overlap with the current ones.
   */
  #commitEarlierConfChanges(): void {
    let last = 0;
    for (const index of this.log.unappliedConfChanges(this.config.maxCommittedBytes)) {
      this.log.commitTo(last);
      last = index;
    }
  }

  /** Whether this member may campaign: it is a voter and its log isn't being replaced. */
  get promotable(): boolean {
    return this.membership.isVoter(this.id) && this.log.pendingSnapshot === undefined;
  }

  get isOnlyVoter(): boolean {
    return this.membership.voters.size === 1 && this.membership.isVoter(this.id);
  }

  /**
   * On a leader: whether an entry of its own term is committed, so that its commit index is up to date (Raft paper,
   * section 8).
   */
  get hasCommittedInTerm(): boolean {
    return this.log.committed >= this.termStart;
  }

  becomeFollower(term: number, leader: NodeId): void {
    this.reset(term);
    this.leader = leader;
    this.role = 'follower';
  }

  /** Resets everything that belongs to a role or a term. The vote is kept within the same term. */
  reset(term: number): void {
    if (term !== this.term) {
      this.term = term;
      this.vote = NONE;
    }
    this.leader = NONE;
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    this.electionTimeout = this.#randomTimeout();
    this.votes.clear();
    this.reads.reset();
    this.uncommittedBytes = 0;
    this.transferee = NONE;
    this.sendDue = false;
  }

  /** Creates a message from this member in its term; `fields` override the defaults. */
  message(type: MessageType, to: NodeId, fields: Partial<Message> = {}): Message {
    return createMessage(type, to, this.id, this.term, fields);
  }

  send(type: MessageType, to: NodeId, fields?: Partial<Message>): void {
    this.messages.push(this.message(type, to, fields));
  }

  /** For messages that state that something is durable here: a term, a vote, entries. */
  sendAfterWrite(type: MessageType, to: NodeId, fields?: Partial<Message>): void {
    this.messagesAfterWrite.push(this.message(type, to, fields));
  }

  /**
   * After the next write, confirms that this member has the leader's log up to `index`. Of several confirmations in one
   * write, only the highest is sent.
   */
  acknowledge(leader: NodeId, index: number): void {
    const last = this.messagesAfterWrite.at(-1);
    if (
      last?.type === MessageType.APP_RESP &&
      last.to === leader &&
      last.term === this.term &&
      !last.reject
    ) {
      last.index = Math.max(last.index, index);
    } else {
      this.sendAfterWrite(MessageType.APP_RESP, leader, { index });
    }
  }

  /** Uniform in [n, 2n). */
  #randomTimeout(): number {
    const { electionTicks, random } = this.config;
    return electionTicks + Math.floor((random() / 0x1_0000_0000) * electionTicks);
  }
}
