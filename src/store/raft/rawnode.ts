import { assert } from '../../lib/index.ts';
import {
  ConfChange,
  ConfChangeType,
  type ConfState,
  EntryType,
  type Message,
  MessageType,
} from '../../proto/generated/raft.ts';
import { enumName } from '../../proto/index.ts';
import { nextConfState } from './confchange.ts';
import { campaign, countOwnVote } from './election.ts';
import { advanceReads, readsDue, respondToReads, tickLeader, transferLeadership } from './leader.ts';
import { snapshotMetadata } from './log.ts';
import type { ProgressState } from './progress.ts';
import { acknowledgeOwnLog, advanceCommit, appendEntries, sendAppends } from './replication.ts';
import { RaftState } from './state.ts';
import { step } from './step.ts';
import {
  type ConfChangeRejection,
  type HardState,
  type LogAppend,
  NONE,
  type NodeId,
  type ProposalRejection,
  type RaftConfig,
  type Ready,
  type SoftState,
} from './types.ts';

/** What a leader knows about one member. */
export interface FollowerStatus {
  readonly id: NodeId;
  readonly isLearner: boolean;
  readonly state: ProgressState;
  readonly match: number;
  readonly next: number;
  /** 0 if there is none. */
  readonly pendingSnapshot: number;
  readonly recentActive: boolean;
  readonly inflightMessages: number;
  readonly inflightBytes: number;
}

export interface RaftStatus extends SoftState {
  readonly id: NodeId;
  readonly term: number;
  readonly vote: NodeId;
  readonly commit: number;
  readonly applied: number;
  readonly lastIndex: number;
  readonly confState: ConfState;
  /** On a leader, all members including itself; otherwise empty. */
  readonly progress: readonly FollowerStatus[];
}

/**
 * The consensus core of one member, without I/O, clock or threads; `index.ts` shows the loop that drives it. Its
 * methods throw AssertionError or LogLostError if continuing could lose data, and the member must then halt.
 */
export class RawNode {
  readonly #state: RaftState;
  /** The write in progress. */
  #appendInProgress: LogAppend | undefined;
  /** The hard state as of the last write. */
  #hardState: HardState;
  #softState: SoftState = { leader: NONE, role: 'follower' };

  constructor(config: RaftConfig) {
    this.#state = new RaftState(config);
    this.#hardState = config.hardState;
  }

  /** Advances time by one tick, the unit of all timeouts. */
  tick(): void {
    const state = this.#state;
    if (state.role === 'leader') {
      tickLeader(state);
      return;
    }
    state.electionElapsed++;
    if (state.electionElapsed < state.electionTimeout) return;
    state.electionElapsed = 0;
    campaign(state, 'pre-vote');
    // A member that can't campaign also has no leader now: it must report that, and must not prevent others from
    // electing one.
    if (state.role === 'follower') state.leader = NONE;
  }

  /** Starts an election without waiting for the timeout; it still begins with a pre-vote. */
  campaign(): void {
    campaign(this.#state, 'pre-vote');
  }

  /**
   * Appends one entry for each element of `data`, all or none. Rejected unless this member is the leader: the
   * application must find the leader. A single entry is accepted whatever its size if nothing else is uncommitted.
   */
  propose(data: readonly Buffer[]): ProposalRejection | undefined {
    const state = this.#state;
    const rejection = this.#checkCanPropose();
    if (rejection !== undefined || data.length === 0) return rejection;
    let bytes = 0;
    for (const { length } of data) bytes += length;
    const isOnlyEntry = state.uncommittedBytes === 0 && data.length === 1;
    if (!isOnlyEntry && bytes > 0 && state.uncommittedBytes + bytes > state.config.maxUncommittedBytes) {
      return 'uncommitted log is full';
    }
    appendEntries(state, EntryType.NORMAL, data);
    return undefined;
  }

  /**
   * Proposes to add, promote, demote or remove one member (Raft thesis, section 4.1). The change takes effect when it
   * is applied.
   */
  proposeConfChange(change: ConfChange): ConfChangeRejection | undefined {
    const state = this.#state;
    const rejection = this.#checkCanPropose();
    if (rejection !== undefined) return rejection;
    if (state.log.applied < state.pendingConfIndex) return 'a configuration change is pending';
    if (nextConfState(state.membership.confState, change) === undefined) return 'no voter would be left';
    appendEntries(state, EntryType.CONF_CHANGE, [ConfChange.encode(change).finish()]);
    state.pendingConfIndex = state.log.lastIndex;
    return undefined;
  }

  #checkCanPropose(): ProposalRejection | undefined {
    const { role, membership, id, transferee } = this.#state;
    if (role !== 'leader') return membership.isVoter(id) ? 'no leader' : 'not a voter';
    return transferee === NONE ? undefined : 'leadership is being transferred';
  }

  /**
   * Must be called while the entry of a change is being applied. A change that the state machine rejects is passed with
   * member ID 0: it counts as done and has no effect. Returns the new configuration.
   */
  applyConfChange(change: ConfChange): ConfState {
    const state = this.#state;
    const { membership, log } = state;
    const conf = nextConfState(membership.confState, change);
    assert(
      conf !== undefined,
      `a configuration change that leaves no voter: ${enumName(ConfChangeType, change.type)}`,
    );
    membership.set(conf, log.lastIndex);
    if (!membership.isVoter(state.id)) {
      // A removed leader steps down once this entry is committed (Raft thesis, section 4.2.2).
      if (state.role !== 'follower') state.becomeFollower(state.term, NONE);
      return conf;
    }
    if (state.role !== 'leader') return conf;
    if (!membership.isVoter(state.transferee)) state.transferee = NONE;
    // A smaller majority may already have been reached, and a new member needs its first append.
    advanceCommit(state);
    state.sendDue = true;
    const confirmed = state.reads.confirmed(membership.voters);
    if (confirmed !== undefined) respondToReads(state, confirmed);
    return conf;
  }

  /**
   * Names the removed members to which a leader still sends its log, so that they can finish their requests. They count
   * for no quorum.
   */
  setDeparting(ids: ReadonlySet<NodeId>): void {
    const state = this.#state;
    state.membership.setDeparting(ids, state.log.lastIndex);
    if (state.role === 'leader') state.sendDue = true;
  }

  /**
   * Requests an index at which a read is linearizable; the response is a read state with this context, which must never
   * be reused. Returns false if there is no leader or too many requests are waiting. There is no response if leadership
   * changes or messages are lost: the application must retry with a new context.
   */
  readIndex(context: Buffer): boolean {
    const state = this.#state;
    if (state.role === 'leader') return state.reads.add({ context, from: state.id });
    if (state.leader === NONE) return false;
    state.send(MessageType.READ_INDEX, state.leader, { context });
    return true;
  }

  /**
   * Starts a transfer of leadership to another voter (Raft thesis, section 3.10). Returns false if this member isn't
   * the leader or `to` isn't a voter.
   */
  transferLeadership(to: NodeId): boolean {
    return this.#state.role === 'leader' && transferLeadership(this.#state, to);
  }

  /** The transport couldn't reach this member, so messages may have been lost. */
  reportUnreachable(id: NodeId): void {
    const progress = this.#follower(id);
    if (progress?.state === 'replicate') progress.becomeProbe();
  }

  /**
   * The storage has finished fetching entries that it had reported as `on disk`: sends them to the followers that need
   * them, or requests the next ones.
   */
  entriesFetched(): void {
    if (this.#state.role === 'leader') this.#state.sendDue = true;
  }

  /** Reports the result of a snapshot transfer to this member. Must be called for each SNAP message. */
  reportSnapshot(id: NodeId, succeeded: boolean): void {
    const progress = this.#follower(id);
    if (progress?.state !== 'snapshot') return;
    if (succeeded) {
      progress.becomeProbe();
      // The member may have received a newer state than the message announced. Before sending the state again, try the
      // oldest entries that the log still has.
      progress.next = Math.max(progress.next, this.#state.log.firstIndex);
    } else progress.snapshotFailed();
    // Continue after the response to this message or to the next heartbeat.
    progress.probeSent = true;
  }

  #follower(id: NodeId) {
    return this.#state.role === 'leader' ? this.#state.membership.progress.get(id) : undefined;
  }

  /** Handles a message from another member. */
  step(message: Message): void {
    step(this.#state, message);
  }

  /** Whether {@link ready} has anything to return. */
  hasReady(): boolean {
    this.#flush();
    const state = this.#state;
    return (
      state.messages.length > 0 ||
      state.readStates.length > 0 ||
      state.role !== this.#softState.role ||
      state.leader !== this.#softState.leader ||
      this.#appendDue() ||
      state.log.hasCommitted(state.config.maxCommittedBytes)
    );
  }

  /** Everything to do now. It is returned only once, so the application must process all of it. */
  ready(): Ready {
    this.#flush();
    const state = this.#state;
    const softState = this.#takeSoftState();
    const append = this.#takeAppend();
    const committed = state.log.takeCommitted(state.config.maxCommittedBytes);
    if (state.uncommittedBytes > 0) {
      for (const { term, data } of committed) if (term === state.term) state.uncommittedBytes -= data.length;
    }
    const { messages, readStates } = state;
    // The array was handed out, even if empty, so it must not be modified any more.
    state.messages = [];
    state.readStates = [];
    return { softState, append, messages, committed, readStates };
  }

  /** Appends to followers are created lazily, so that one message carries all entries proposed since the last Ready. */
  #flush(): void {
    const state = this.#state;
    if (state.role !== 'leader') return;
    if (readsDue(state)) advanceReads(state);
    if (state.sendDue) sendAppends(state);
  }

  #takeSoftState(): SoftState | undefined {
    const { leader, role } = this.#state;
    if (leader === this.#softState.leader && role === this.#softState.role) return undefined;
    this.#softState = { leader, role };
    return this.#softState;
  }

  /** A new commit index alone doesn't need a write: it is included in the next one. */
  #appendDue(): boolean {
    const { log, messagesAfterWrite, term, vote } = this.#state;
    return (
      this.#appendInProgress === undefined &&
      (log.hasUnwritten ||
        messagesAfterWrite.length > 0 ||
        term !== this.#hardState.term ||
        vote !== this.#hardState.vote)
    );
  }

  #takeAppend(): LogAppend | undefined {
    if (!this.#appendDue()) return undefined;
    const state = this.#state;
    const { snapshot, entries } = state.log.takeUnwritten();
    const hardState = this.#takeHardState(snapshot !== undefined || entries.length > 0);
    const messages = state.messagesAfterWrite;
    state.messagesAfterWrite = [];
    this.#appendInProgress = { snapshot, entries, hardState, messages };
    return this.#appendInProgress;
  }

  /**
   * A new commit index is only included in writes that happen anyway: separate writes would cost every follower a sync
   * for each update. Losing it is harmless, because the leader sends it again.
   */
  #takeHardState(writes: boolean): HardState | undefined {
    const before = this.#hardState;
    const now = { term: this.#state.term, vote: this.#state.vote, commit: this.#state.log.committed };
    const required = now.term !== before.term || now.vote !== before.vote;
    if (!required && (!writes || now.commit === before.commit)) return undefined;
    this.#hardState = now;
    return now;
  }

  /** The write is durable, and the storage contains it. */
  appended(append: LogAppend): void {
    assert(append === this.#appendInProgress, 'the reported write is not the one in progress');
    this.#appendInProgress = undefined;
    const state = this.#state;
    const last = append.entries.at(-1);
    assert(
      last === undefined || state.config.storage.term(last.index) === last.term,
      `entry ${last?.index} was reported durable before the storage held it`,
    );
    if (append.snapshot !== undefined) {
      const { index, term } = snapshotMetadata(append.snapshot);
      assert(
        state.config.storage.term(index) === term,
        `the snapshot at ${index} was reported durable before the storage began after it`,
      );
    }
    state.log.written(append.snapshot);
    acknowledgeOwnLog(state);
    if (append.hardState !== undefined) countOwnVote(state, append.hardState.term, append.hardState.vote);
  }

  /** The state machine has applied all committed entries up to `index`. */
  applied(index: number): void {
    this.#state.log.appliedTo(index);
  }

  /** The index up to which the log is durable on this member. */
  get durableIndex(): number {
    return this.#state.log.durableIndex;
  }

  get term(): number {
    return this.#state.term;
  }

  /** Whether this member leads, has nobody to replicate to, and has applied its whole log. A tick then has no effect. */
  get isQuiescent(): boolean {
    const { role, membership, log } = this.#state;
    return role === 'leader' && membership.progress.size === 1 && log.applied === log.lastIndex;
  }

  get isLearner(): boolean {
    const { membership, id } = this.#state;
    return membership.progress.get(id)?.isLearner === true;
  }

  /** Index of a leader's snapshot that the current or next write installs; undefined if there is none. */
  get pendingSnapshot(): number | undefined {
    return this.#state.log.pendingSnapshot?.metadata?.index;
  }

  get status(): RaftStatus {
    const { id, term, vote, leader, role, log, membership } = this.#state;
    const progress: FollowerStatus[] = [];
    if (role === 'leader') {
      for (const member of membership.progress.values()) {
        progress.push({
          id: member.id,
          isLearner: member.isLearner,
          state: member.state,
          match: member.match,
          next: member.next,
          pendingSnapshot: member.pendingSnapshot,
          recentActive: member.recentActive,
          inflightMessages: member.inflights.count,
          inflightBytes: member.inflights.bytes,
        });
      }
    }
    const { committed, applied, lastIndex } = log;
    const { confState } = membership;
    return { id, term, vote, leader, role, commit: committed, applied, lastIndex, confState, progress };
  }
}
