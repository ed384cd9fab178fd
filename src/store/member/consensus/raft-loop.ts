import { assert, etcdError, messageOf } from '../../../lib/index.js';
import type { Timer } from '../../../lib/io/index.js';
import { MessageType, type SnapshotMetadata } from '../../../proto/generated/raft.js';
import type {
  ConfChange,
  ConfChangeRejection,
  Entry,
  LogAppend,
  Message,
  RawNode,
  SoftState,
} from '../../raft/index.js';
import { LogLostError } from '../../raft/index.js';
import { ApplyQueue } from '../apply/apply-queue.js';
import type { Applied, EntryApplier } from '../apply/entry-applier.js';
import type { Core } from '../core.js';
import { olderCopyError } from '../directory/errors.js';
import type { SnapshotInstall } from '../directory/snapshot-install.js';
import type { LogRetention } from '../log/log-retention.js';
import type { News } from './events.js';
import { ProposalForwarder } from './proposal-forwarder.js';
import { Reads } from './read-index-queue.js';
import type { Headed } from './response-headers.js';

export interface LoopParts extends Core {
  readonly retention: LogRetention;
  readonly applier: EntryApplier;
  readonly install: SnapshotInstall;
}

/**
 * Drives raft: writes its entries to the WAL, passes its messages to the transport, and applies committed entries. One
 * batch is written at a time; entries that arrive meanwhile form the next one. All input that arrives in one turn of
 * the event loop is handled together.
 */
export class RaftLoop {
  readonly #parts: LoopParts;
  readonly #reads: Reads;
  readonly #forwarder: ProposalForwarder;
  readonly #applyQueue: ApplyQueue;
  /** Member ID → Clock.monotonicMs() of its last response to this member as its leader. */
  readonly #respondedMs = new Map<bigint, number>();
  #hear: (news: News) => void = () => undefined;
  #leads = false;
  #turnDue = false;
  #ended = false;
  #tick: Timer | undefined;
  #writing: Promise<void> = Promise.resolve();

  constructor(parts: LoopParts) {
    this.#parts = parts;
    const { raft, proposals, clock, store, applier, transport } = parts;
    const { memberId: member, boot } = parts.hello;
    this.#applyQueue = new ApplyQueue(
      {
        clock,
        apply: (entry) => applier.apply(entry),
        applyRoom: () => store.backpressure(),
        applied: (entry, applied) => this.#applied(entry, applied),
        leads: () => this.#leads,
        wake: () => this.wake(),
        goOn: () => {
          raft.applied(this.#applyQueue.appliedIndex);
          this.#turn();
        },
        guard: (work) => this.#guard(work),
        failed: (reason) => this.#halt(reason),
      },
      store.applied.index,
    );
    this.#forwarder = new ProposalForwarder({ self: member, boot, raft, proposals, transport });
    this.#reads = new Reads({
      member,
      boot,
      timeoutMs: parts.requestTimeoutMs,
      askAgainMs: parts.options.electionMs,
      ask: (context) => raft.readIndex(context),
    });
  }

  get appliedIndex(): number {
    return this.#applyQueue.appliedIndex;
  }

  /** Number of entries that are committed but not yet applied. */
  get backlog(): number {
    return this.#applyQueue.length;
  }

  /** Starts taking part in the cluster. From now on `hear` receives the news. */
  start(hear: (news: News) => void): void {
    this.#hear = hear;
    this.#parts.storage.start(() => this.tell((raft) => raft.entriesFetched()));
    this.#scheduleTick();
    this.wake();
  }

  /** Stops taking part in the cluster. Resolves when the last write has ended. */
  async stop(reason: Error): Promise<void> {
    this.#end(reason);
    await this.#writing;
  }

  /** The loop takes no new work; a write may still be in progress. */
  get ended(): boolean {
    return this.#ended;
  }

  /** Proposes a membership change; only a leader can do that. */
  proposeConfChange(change: ConfChange): ConfChangeRejection | undefined {
    if (this.#ended) return 'no leader';
    const refused = this.#parts.raft.proposeConfChange(change);
    this.wake();
    return refused;
  }

  /** Resolves once a local read is linearizable. */
  readIndex(): Promise<void> {
    if (this.#ended) return Promise.reject(etcdError('stopped'));
    const read = this.#reads.add(this.#parts.clock.monotonicMs());
    this.wake();
    return read;
  }

  /** Handles messages from another member. */
  receive(messages: readonly Message[]): void {
    if (this.#ended) return;
    this.#parts.statistics.received(messages);
    const response = messages.find(isResponseToLeader);
    if (response !== undefined) this.#respondedMs.set(response.from, this.#parts.clock.monotonicMs());
    this.#guard(() => {
      for (const message of messages) {
        if (message.type === MessageType.PROP) this.#forwarder.receive(message);
        else this.#parts.raft.step(message);
      }
    });
    this.wake();
  }

  /** Whether a quorum, this member included, has responded to it as the leader since `sinceMs`. */
  hasQuorumSince(sinceMs: number): boolean {
    const { raft, self } = this.#parts;
    const { voters } = raft.status.confState;
    const responded = voters.filter((id) => id === self || (this.#respondedMs.get(id) ?? -1) >= sinceMs);
    return responded.length > voters.length / 2;
  }

  /** Passes information about another member to raft. */
  tell(news: (raft: RawNode) => void): void {
    if (this.#ended) return;
    this.#guard(() => news(this.#parts.raft));
    this.wake();
  }

  /** Called with the current members of the cluster. */
  membersChanged(ids: ReadonlySet<bigint>): void {
    this.#forwarder.keepOnly(ids);
  }

  /** Schedules a turn, because something has changed. */
  wake(): void {
    if (this.#turnDue || this.#ended) return;
    this.#turnDue = true;
    void this.#parts.clock.yield().then(() => {
      this.#turnDue = false;
      if (!this.#ended) this.#guard(() => this.#turn());
    });
  }

  #scheduleTick(): void {
    this.#tick = this.#parts.clock.schedule(this.#parts.options.heartbeatMs, () => {
      if (this.#ended) return;
      this.#scheduleTick();
      this.#guard(() => {
        const { clock, raft, proposals, retention } = this.#parts;
        const nowMs = clock.monotonicMs();
        raft.tick();
        this.#reads.expire(nowMs);
        proposals.expire(nowMs);
        retention.release();
        this.#hear({ is: 'tick', nowMs });
      });
      this.wake();
    });
  }

  #guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#halt(error);
    }
  }

  #halt(error: unknown): void {
    if (this.#ended) return;
    const reason = error instanceof Error ? error : new Error(messageOf(error));
    this.#end(reason);
    const { halt, self } = this.#parts;
    halt.because(reason instanceof LogLostError ? olderCopyError(self, reason.message) : reason);
  }

  #end(reason: Error): void {
    this.#ended = true;
    this.#tick?.cancel();
    this.#applyQueue.drop();
    this.#reads.failAll(reason);
  }

  #turn(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    this.#forwarder.run();
    this.#reads.ask(nowMs);
    const { raft } = this.#parts;
    while (raft.hasReady()) {
      const ready = raft.ready();
      if (ready.softState !== undefined) this.#softStateChanged(ready.softState);
      if (ready.messages.length > 0) this.#send(ready.messages);
      for (const { context, index } of ready.readStates) this.#reads.answered(context, index);
      if (ready.append !== undefined) {
        // A fast disk is written on this thread. Meanwhile, the followers write, too.
        if (ready.messages.length > 0) this.#parts.transport.flush();
        this.#write(ready.append);
      }
      if (ready.committed.length > 0) this.#applyQueue.add(ready.committed);
      this.#applySome(nowMs);
    }
    this.#applySome(nowMs);
    this.#reads.release(this.#applyQueue.appliedIndex);
  }

  #send(messages: readonly Message[]): void {
    const { retention, transport, statistics } = this.#parts;
    for (const { type, to } of messages) if (type === MessageType.SNAP) retention.sending(to);
    statistics.sent(messages);
    transport.send(messages);
  }

  /**
   * The proposer gets its response only now. If an entry halts the member, all waiting proposers get the error that it
   * has stopped.
   */
  #applied({ term }: Entry, { id, response, refused, membersChanged, requester }: Applied): void {
    const { proposals, headers } = this.#parts;
    if (membersChanged === true) this.#hear({ is: 'members', requester });
    const waiting = proposals.take(id);
    if (refused !== undefined) waiting?.fail(refused);
    else waiting?.succeed(headers.complete(response as Headed));
    proposals.applied(term);
  }

  #softStateChanged(state: SoftState): void {
    this.#leads = state.role === 'leader';
    this.#hear({ is: 'leader', state });
    // Reads that wait for a leader, or for the previous one, now go to the new one.
    this.#reads.leaderChanged();
    this.wake();
  }

  #write(append: LogAppend): void {
    const writing = this.#persist(append);
    if (writing === undefined) {
      this.#durable(append);
      return;
    }
    this.#writing = writing.then(
      () => {
        if (this.#ended) return;
        this.#guard(() => {
          this.#durable(append);
          // Start the turn directly: scheduling one would delay every write by a turn.
          this.#turn();
        });
      },
      (error) => this.#halt(error),
    );
  }

  /** Returns undefined if everything is durable already. */
  #persist({ snapshot, entries, hardState }: LogAppend): Promise<void> | undefined {
    if (snapshot === undefined) {
      const isEmpty = entries.length === 0 && hardState === undefined;
      return isEmpty ? undefined : this.#parts.wal.append(entries, hardState);
    }
    assert(snapshot.metadata !== undefined, 'a snapshot without metadata');
    this.#applyQueue.drop();
    return this.#replaceState(snapshot.metadata, entries, hardState);
  }

  /**
   * The record in the WAL decides: once it is durable, the next start completes an install that is interrupted here.
   */
  async #replaceState(
    metadata: SnapshotMetadata,
    entries: LogAppend['entries'],
    hardState: LogAppend['hardState'],
  ): Promise<void> {
    const { wal, storage, install, proposals } = this.#parts;
    // The entries after the snapshot aren't written yet, so none of them may count as committed.
    await wal.saveSnapshot(metadata, hardState && { ...hardState, commit: metadata.index });
    await install.install(metadata);
    proposals.stateReplaced(metadata.term);
    this.#hear({ is: 'members' });
    await install.dropPrevious();
    storage.applySnapshot(metadata);
    this.#applyQueue.skipTo(metadata.index);
    if (entries.length > 0) await wal.append(entries, hardState);
  }

  #durable(append: LogAppend): void {
    if (append.entries.length > 0) this.#parts.storage.append(append.entries);
    this.#parts.raft.appended(append);
    if (append.messages.length > 0) this.#send(append.messages);
  }

  /**
   * The time limit applies to the whole turn, not to each of its rounds: with a long queue there is always another
   * round.
   */
  #applySome(turnBeganMs: number): void {
    if (this.#applyQueue.applySome(turnBeganMs)) this.#parts.raft.applied(this.#applyQueue.appliedIndex);
  }
}

function isResponseToLeader({ type }: Message): boolean {
  return type === MessageType.HEARTBEAT_RESP || type === MessageType.APP_RESP;
}
