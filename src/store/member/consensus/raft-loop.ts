import { assert, etcdError, messageOf } from '../../../lib/index.ts';
import type { Clock, Timer } from '../../../lib/io/index.ts';
import { MessageType, type SnapshotMetadata } from '../../../proto/generated/raft.ts';
import type { Store } from '../../mvcc/index.ts';
import {
  type ConfChange,
  type ConfChangeRejection,
  type Entry,
  type LogAppend,
  LogLostError,
  type Message,
  type RawNode,
  type SoftState,
} from '../../raft/index.ts';
import type { Transport } from '../../transport/index.ts';
import type { Wal } from '../../wal/index.ts';
import { ApplyQueue } from '../apply/apply-queue.ts';
import type { ApplyResult, EntryApplier } from '../apply/entry-applier.ts';
import { staleDirectoryError } from '../directory/errors.ts';
import type { SnapshotInstaller } from '../directory/snapshot-installer.ts';
import type { LogRetention } from '../log/log-retention.ts';
import type { RaftLogStorage } from '../log/log-storage.ts';
import type { BackgroundTask, MemberEvent } from './events.ts';
import { ProposalForwarder } from './proposal-forwarder.ts';
import type { PendingProposals } from './proposals.ts';
import { ReadIndexQueue } from './read-index-queue.ts';
import type { ResponseHeaders, WithHeader } from './response-headers.ts';
import type { Statistics } from './statistics.ts';

export interface RaftLoopDeps {
  readonly self: bigint;
  /** The number of times that this member has been started. */
  readonly boot: number;
  readonly options: { readonly heartbeatMs: number; readonly electionMs: number };
  readonly requestTimeoutMs: number;
  readonly clock: Clock;
  readonly raft: RawNode;
  readonly wal: Pick<Wal, 'append' | 'saveSnapshot'>;
  readonly logStorage: Pick<RaftLogStorage, 'start' | 'append' | 'applySnapshot'>;
  readonly retention: Pick<LogRetention, 'release' | 'snapshotStarted'>;
  readonly store: Pick<Store, 'applied' | 'backpressure' | 'flushedIndex'>;
  readonly applier: Pick<EntryApplier, 'apply'>;
  readonly installer: Pick<SnapshotInstaller, 'install' | 'removePrevious'>;
  readonly proposals: PendingProposals;
  readonly transport: Pick<Transport, 'activeSince' | 'flush' | 'send'>;
  readonly headers: Pick<ResponseHeaders, 'complete'>;
  readonly statistics: Pick<Statistics, 'received' | 'sent'>;
  /** Halts the member. */
  readonly onFatalError: (error: unknown) => void;
}

/** A write that keeps entries from being applied. Each write has its own object. */
export interface DiskWait {
  readonly part: 'wal' | 'state';
}

/**
 * Drives raft: writes its entries to the WAL, passes its messages to the transport, and applies committed entries. One
 * batch is written at a time; entries that arrive meanwhile form the next one. All input that arrives in one iteration
 * of the event loop is handled together.
 *
 * A member without peers needs no heartbeats and no election, so it ticks only while it has work, and when a background
 * task has a deadline: see docs/decisions/0035-performance.md.
 */
export class RaftLoop {
  readonly #deps: RaftLoopDeps;
  readonly #reads: ReadIndexQueue;
  readonly #forwarder: ProposalForwarder;
  readonly #applyQueue: ApplyQueue;
  /** Member ID → Clock.monotonicMs() of its last response to this member as its leader. */
  readonly #respondedMs = new Map<bigint, number>();
  #tasks: readonly BackgroundTask[] = [];
  #isIdle = false;
  #isLeader = false;
  #isScheduled = false;
  #isStopped = false;
  #tickTimer: Timer | undefined;
  #writing: Promise<void> = Promise.resolve();
  readonly #diskWaits: Record<DiskWait['part'], DiskWait | undefined> = { wal: undefined, state: undefined };

  constructor(deps: RaftLoopDeps) {
    this.#deps = deps;
    const { self, boot, raft, proposals, clock, store, applier, transport } = deps;
    this.#applyQueue = new ApplyQueue(
      {
        clock,
        apply: (entry) => applier.apply(entry),
        backpressure: () => this.#track('state', store.backpressure()),
        onApplied: (entry, result) => this.#onApplied(entry, result),
        isAwaited: () => this.#isLeader || proposals.size > 0,
        wake: () => this.wake(),
        resume: () => {
          raft.applied(this.#applyQueue.appliedIndex);
          this.#processReady();
        },
        guard: (work) => this.#guard(work),
        onError: (reason) => this.#halt(reason),
      },
      store.applied.index,
    );
    this.#forwarder = new ProposalForwarder({ self, boot, raft, proposals, transport });
    this.#reads = new ReadIndexQueue({
      member: self,
      boot,
      timeoutMs: deps.requestTimeoutMs,
      retryMs: deps.options.electionMs,
      requestReadIndex: (context) => raft.readIndex(context),
    });
  }

  get appliedIndex(): number {
    return this.#applyQueue.appliedIndex;
  }

  /** Number of entries that are committed but not yet applied. */
  get backlog(): number {
    return this.#applyQueue.length;
  }

  /** The write for which entries are waiting now, if any. */
  get diskWait(): DiskWait | undefined {
    return this.#diskWaits.state ?? this.#diskWaits.wal;
  }

  get slowApplies(): number {
    return this.#applyQueue.slowApplies;
  }

  get failedReads(): number {
    return this.#reads.failures;
  }

  /** Starts participating in the cluster. From now on the tasks receive the events, in this order. */
  start(tasks: readonly BackgroundTask[]): void {
    this.#tasks = tasks;
    this.#deps.logStorage.start(() => this.withRaft((raft) => raft.entriesFetched()));
    this.#scheduleTick(this.#deps.options.heartbeatMs);
    this.wake();
  }

  /** Stops participating in the cluster. Resolves when the last write has completed. */
  async stop(reason: Error): Promise<void> {
    this.#shutDown(reason);
    await this.#writing;
  }

  /** Whether the loop has stopped accepting work. A write may still be in progress. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Proposes a membership change; only a leader can do that. */
  proposeConfChange(change: ConfChange): ConfChangeRejection | undefined {
    if (this.#isStopped) return 'no leader';
    const rejection = this.#deps.raft.proposeConfChange(change);
    this.wake();
    return rejection;
  }

  /** Resolves once a local read is linearizable. */
  readIndex(): Promise<void> {
    if (this.#isStopped) return Promise.reject(etcdError('stopped'));
    const read = this.#reads.add(this.#deps.clock.monotonicMs());
    this.wake();
    return read;
  }

  /** Rejects the reads that are waiting in {@link readIndex}. */
  failReads(reason: Error): void {
    this.#reads.failAll(reason);
  }

  /** Handles messages from another member. */
  receive(messages: readonly Message[]): void {
    if (this.#isStopped) return;
    this.#deps.statistics.received(messages);
    const response = messages.find(isResponseToLeader);
    if (response !== undefined) this.#respondedMs.set(response.from, this.#deps.clock.monotonicMs());
    this.#guard(() => {
      for (const message of messages) {
        if (message.type === MessageType.PROP) this.#forwarder.receive(message);
        else this.#deps.raft.step(message);
      }
    });
    this.wake();
  }

  /** Whether a quorum, this member included, has responded to it as the leader since `sinceMs`. */
  hasQuorumSince(sinceMs: number): boolean {
    const { raft, self } = this.#deps;
    const { voters } = raft.status.confState;
    const responded = voters.filter((id) => id === self || (this.#respondedMs.get(id) ?? -1) >= sinceMs);
    return responded.length > voters.length / 2;
  }

  /**
   * Calls into raft from outside the loop, and then processes whatever raft has ready. Does nothing once the loop has
   * stopped. An exception halts the member.
   */
  withRaft(action: (raft: RawNode) => void): void {
    if (this.#isStopped) return;
    this.#guard(() => action(this.#deps.raft));
    this.wake();
  }

  /** Called with the current members of the cluster. */
  membersChanged(ids: ReadonlySet<bigint>): void {
    this.#forwarder.retainMembers(ids);
  }

  /** Schedules the processing of new input for the end of this iteration of the event loop. */
  wake(): void {
    if (this.#isScheduled || this.#isStopped) return;
    this.#isScheduled = true;
    void this.#deps.clock.yield().then(() => {
      this.#isScheduled = false;
      if (!this.#isStopped) this.#guard(() => this.#processReady());
    });
  }

  #emit(event: MemberEvent): void {
    for (const task of this.#tasks) task.onEvent(event);
  }

  #scheduleTick(delayMs: number): void {
    this.#tickTimer?.cancel();
    if (delayMs === Number.POSITIVE_INFINITY) return;
    this.#tickTimer = this.#deps.clock.schedule(delayMs, () => {
      if (this.#isStopped) return;
      this.#guard(() => this.#tick());
      if (!this.#isIdle) this.wake();
    });
  }

  #tick(): void {
    const { clock, options, raft, proposals, retention } = this.#deps;
    this.#isIdle = false;
    this.#scheduleTick(options.heartbeatMs);
    const nowMs = clock.monotonicMs();
    raft.tick();
    this.#reads.expire(nowMs);
    proposals.expire(nowMs);
    retention.release();
    this.#emit({ type: 'tick', nowMs });
    this.#idleIfPossible(nowMs);
  }

  /** Delays the next tick until the first deadline of a task, if the loop itself needs none. */
  #idleIfPossible(nowMs: number): void {
    const { options, store } = this.#deps;
    // The log can be truncated only when the state is on disk.
    if (this.#isStopped || this.#hasWork || this.#reads.size > 0 || store.flushedIndex < this.appliedIndex)
      return;
    const untilMs = Math.min(
      ...this.#tasks.map((task) => task.nextTickMs?.(nowMs) ?? Number.POSITIVE_INFINITY),
    );
    if (untilMs <= nowMs + options.heartbeatMs) return;
    this.#isIdle = true;
    this.#scheduleTick(untilMs - nowMs);
    this.#emit({ type: 'idle', untilMs });
  }

  /** Reads don't count: a quiescent member responds to them at once. */
  get #hasWork(): boolean {
    return this.#deps.proposals.size > 0 || this.diskWait !== undefined || !this.#deps.raft.isQuiescent;
  }

  #resumeTicks(nowMs: number): void {
    this.#isIdle = false;
    this.#scheduleTick(this.#deps.options.heartbeatMs);
    this.#emit({ type: 'resume', nowMs });
  }

  #guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#halt(error);
    }
  }

  #halt(error: unknown): void {
    if (this.#isStopped) return;
    const reason = error instanceof Error ? error : new Error(messageOf(error));
    this.#shutDown(reason);
    const { onFatalError, self } = this.#deps;
    onFatalError(reason instanceof LogLostError ? staleDirectoryError(self, reason.message) : reason);
  }

  #shutDown(reason: Error): void {
    this.#isStopped = true;
    this.#tickTimer?.cancel();
    this.#applyQueue.clear();
    this.#reads.failAll(reason);
  }

  #processReady(): void {
    const nowMs = this.#deps.clock.monotonicMs();
    this.#forwarder.flush();
    // All input passes through here before it takes effect, including the entry that adds a member.
    if (this.#isIdle && this.#hasWork) this.#resumeTicks(nowMs);
    this.#reads.flush(nowMs);
    const { raft } = this.#deps;
    while (raft.hasReady()) {
      const ready = raft.ready();
      if (ready.softState !== undefined) this.#softStateChanged(ready.softState);
      if (ready.messages.length > 0) this.#send(ready.messages);
      for (const { context, index } of ready.readStates) this.#reads.confirm(context, index);
      if (ready.append !== undefined) {
        // A fast disk is written synchronously on this thread. Flush first, so that the others work in parallel.
        this.#deps.transport.flush();
        this.#write(ready.append);
      }
      if (ready.committed.length > 0) this.#applyQueue.add(ready.committed);
      this.#applyBatch(nowMs);
    }
    this.#applyBatch(nowMs);
    this.#reads.release(this.#applyQueue.appliedIndex);
  }

  #send(messages: readonly Message[]): void {
    const { retention, transport, statistics } = this.#deps;
    for (const { type, to } of messages) if (type === MessageType.SNAP) retention.snapshotStarted(to);
    statistics.sent(messages);
    transport.send(messages);
  }

  /**
   * A proposal is resolved only here, after its entry is applied. If an entry halts the member, all pending proposals
   * are rejected with etcd's `server stopped`.
   */
  #onApplied({ term }: Entry, { id, response, error, membersChanged, requester }: ApplyResult): void {
    const { proposals, headers } = this.#deps;
    if (membersChanged === true) this.#emit({ type: 'members', requester });
    const proposal = proposals.remove(id);
    if (error !== undefined) proposal?.reject(error);
    else proposal?.resolve(headers.complete(response as WithHeader));
    proposals.applied(term);
  }

  #softStateChanged(state: SoftState): void {
    this.#isLeader = state.role === 'leader';
    this.#emit({ type: 'leader', state });
    // Reads that wait for a leader, or for the previous one, now go to the new one.
    this.#reads.leaderChanged();
    this.wake();
  }

  #write(append: LogAppend): void {
    const writing = this.#persist(append);
    if (writing === undefined) {
      this.#onDurable(append);
      return;
    }
    this.#writing = writing.then(
      () => {
        if (this.#isStopped) return;
        this.#guard(() => {
          this.#onDurable(append);
          // Continue synchronously: scheduling would delay every write by an iteration of the event loop.
          this.#processReady();
        });
      },
      (error) => this.#halt(error),
    );
  }

  /** Returns undefined if everything is durable already. */
  #persist({ snapshot, entries, hardState }: LogAppend): Promise<void> | undefined {
    if (snapshot === undefined) {
      const isEmpty = entries.length === 0 && hardState === undefined;
      return isEmpty ? undefined : this.#track('wal', this.#deps.wal.append(entries, hardState));
    }
    assert(snapshot.metadata !== undefined, 'a snapshot without metadata');
    this.#applyQueue.clear();
    return this.#installSnapshot(snapshot.metadata, entries, hardState);
  }

  /**
   * The snapshot record in the WAL is the commit point: once it is durable, the next start completes an interrupted
   * installation.
   */
  async #installSnapshot(
    metadata: SnapshotMetadata,
    entries: LogAppend['entries'],
    hardState: LogAppend['hardState'],
  ): Promise<void> {
    const { wal, logStorage, installer, proposals } = this.#deps;
    // The entries after the snapshot aren't written yet, so none of them may count as committed.
    await this.#track(
      'wal',
      wal.saveSnapshot(metadata, hardState && { ...hardState, commit: metadata.index }),
    );
    await installer.install(metadata);
    proposals.snapshotInstalled(metadata.term);
    this.#emit({ type: 'members' });
    await installer.removePrevious();
    logStorage.applySnapshot(metadata);
    this.#applyQueue.skipTo(metadata.index);
    if (entries.length > 0) await this.#track('wal', wal.append(entries, hardState));
  }

  /** Returns `write`, which is the {@link diskWait} until it settles. */
  #track(part: DiskWait['part'], write: Promise<void> | undefined): Promise<void> | undefined {
    if (write === undefined) return undefined;
    this.#diskWaits[part] = { part };
    const end = (): void => {
      this.#diskWaits[part] = undefined;
    };
    write.then(end, end);
    return write;
  }

  #onDurable(append: LogAppend): void {
    if (append.entries.length > 0) this.#deps.logStorage.append(append.entries);
    this.#deps.raft.appended(append);
    if (append.messages.length > 0) this.#send(append.messages);
  }

  /**
   * The time budget is shared by all Readys that are processed together, because with a long queue there is always
   * another one.
   */
  #applyBatch(startMs: number): void {
    // Applying can take milliseconds, during which the other members can already act on these messages.
    if (this.#applyQueue.length > 0) this.#deps.transport.flush();
    if (this.#applyQueue.applyBatch(startMs)) this.#deps.raft.applied(this.#applyQueue.appliedIndex);
  }
}

function isResponseToLeader({ type }: Message): boolean {
  return type === MessageType.HEARTBEAT_RESP || type === MessageType.APP_RESP;
}
