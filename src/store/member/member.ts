import {
  type ByteString,
  etcdError,
  isRestoredTerm,
  runInSlices,
  SliceBudget,
  type Thenable,
} from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type * as rpc from '../../proto/generated/etcd_rpc.ts';
import { AlarmRequest_AlarmAction, AlarmType } from '../../proto/generated/etcd_rpc.ts';
import type { ChangesRequest, ChangesResponse } from '../../proto/generated/history.ts';
import { alarmName } from '../../proto/index.ts';
import {
  Accesses,
  ANONYMOUS,
  type Authenticator,
  type AuthRules,
  type Principal,
  recheckPermission,
} from '../auth/index.ts';
import { countRemoved, memberName, type RaftCluster } from '../cluster/index.ts';
import {
  type BackendCopy,
  hasVersions,
  type KeyRange,
  type RangeQuery,
  type RangeResult,
  type Store,
  type Watcher,
  type WatchSink,
  type WatchSpec,
} from '../mvcc/index.ts';
import type { RawNode } from '../raft/index.ts';
import type { Transport } from '../transport/index.ts';
import type { V2Keys } from '../v2/index.ts';
import type { Alarms } from './apply/alarms.ts';
import type { AppliedCompaction } from './apply/apply.ts';
import { revisionHeader, toLongRangeResponse, toRangeQuery, toRangeResponse } from './apply/convert.ts';
import type { OperationCounts } from './apply/operation-counts.ts';
import { isReadOnly, isSerializable, readTxn } from './apply/txn.ts';
import type { Leadership } from './consensus/leadership.ts';
import type { PendingProposals } from './consensus/proposals.ts';
import type { Proposer } from './consensus/proposer.ts';
import type { Quota } from './consensus/quota.ts';
import type { RaftLoop } from './consensus/raft-loop.ts';
import type { ResponseHeaders } from './consensus/response-headers.ts';
import type { MemberStatistics, Statistics } from './consensus/statistics.ts';
import type { Defragmenter } from './directory/defragmenter.ts';
import type { DiskMonitor } from './directory/disk-monitor.ts';
import type { DirectoryIdentity, MemberIdentity } from './directory/identity.ts';
import type { LocalState } from './directory/local-state.ts';
import type { MemberCounts, MemberService, MemberStatus, StoredCluster } from './member-service.ts';
import type { MemberOptions } from './options.ts';
import { peersKeepMessages } from './peers/admission.ts';
import type { ForeignClaims } from './peers/foreign-claims.ts';
import { readKeyHistory } from './services/history.ts';
import type { Leases } from './services/leases.ts';
import { type Membership, toRpcMember } from './services/membership.ts';
import { streamRange } from './services/range-stream.ts';
import type { UserService } from './services/users.ts';
import type { CatchUp } from './tasks/catch-up.ts';
import { hashKv } from './tasks/corruption-checker.ts';
import type { HealthNotifier } from './tasks/health-notifier.ts';
import type { StallMonitor } from './tasks/stall-monitor.ts';

/** Rows converted into a response in one iteration of the event loop. */
const RESPONSE_SLICE_ROWS = 500;

export interface MemberDeps {
  readonly identity: MemberIdentity;
  readonly directoryIdentity: DirectoryIdentity;
  readonly options: Pick<MemberOptions, 'clientUrls'>;
  readonly clock: Pick<Clock, 'yield' | 'wallMs'>;
  readonly cluster: Pick<RaftCluster, 'isRemoved' | 'isSingleMember' | 'members'>;
  readonly transport: Pick<Transport, 'activeSince'>;
  readonly foreignClaims: Pick<ForeignClaims, 'claimedBy'>;
  readonly localState: Pick<LocalState, 'caughtUp' | 'knownPeer'>;
  readonly catchUp: Pick<CatchUp, 'done'>;
  readonly healthNotifier: Pick<HealthNotifier, 'subscribe'>;
  readonly stall: Pick<StallMonitor, 'cause'>;
  readonly diskMonitor: Pick<DiskMonitor, 'describeFull'>;
  readonly store: Store;
  readonly alarms: Pick<Alarms, 'isRaised' | 'matching' | 'raised' | 'rejectIfCorrupt'>;
  readonly auth: AuthRules;
  readonly raft: Pick<RawNode, 'isLearner' | 'status' | 'term'>;
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'failedReads' | 'readIndex' | 'slowApplies'>;
  readonly proposals: Pick<PendingProposals, 'failures' | 'size'>;
  readonly proposer: Pick<Proposer, 'propose' | 'stop'>;
  readonly quota: Pick<Quota, 'limitBytes'>;
  readonly leadership: Pick<Leadership, 'stepDown' | 'transferTo'>;
  readonly statistics: Pick<Statistics, 'lateHeartbeats' | 'read'>;
  readonly operations: OperationCounts;
  readonly headers: Pick<ResponseHeaders, 'complete'>;
  readonly authenticator: Authenticator;
  readonly leases: Leases;
  readonly users: UserService;
  readonly v2: V2Keys;
  readonly membership: Membership;
  readonly defragmenter: Pick<Defragmenter, 'run'>;
  /** Releases the member's resources, in order. If `cleanly`, pending changes are first written to the state. */
  close(cleanly: boolean): Promise<void>;
}

/** A running member: the facade through which the APIs reach its components, like etcd's EtcdServer. */
export class Member implements MemberService {
  readonly identity: MemberIdentity;
  readonly authRules: AuthRules;
  readonly authenticator: Authenticator;
  readonly users: UserService;
  readonly v2: V2Keys;
  readonly leases: Leases;
  readonly membership: Membership;
  readonly #deps: MemberDeps;
  readonly #accesses = new Accesses((lease, from) => this.nextLeaseKey(lease, from));
  #stopped = false;

  constructor(deps: MemberDeps) {
    this.identity = deps.identity;
    this.authRules = deps.auth;
    this.authenticator = deps.authenticator;
    this.users = deps.users;
    this.v2 = deps.v2;
    this.leases = deps.leases;
    this.membership = deps.membership;
    this.#deps = deps;
  }

  get revision(): number {
    return this.#deps.store.revision;
  }

  get compactRevision(): number {
    return this.#deps.store.compactedRevision;
  }

  get leader(): bigint {
    return this.#deps.raft.status.leader;
  }

  get term(): number {
    return this.#deps.raft.term;
  }

  get appliedIndex(): number {
    return this.#deps.loop.appliedIndex;
  }

  /** Whether the CORRUPT alarm is raised, for any member. */
  get isCorrupt(): boolean {
    return this.#deps.alarms.isRaised(AlarmType.Corrupt);
  }

  get stallCause(): string | undefined {
    return this.#deps.stall.cause;
  }

  get fullDisk(): string | undefined {
    return this.#deps.diskMonitor.describeFull();
  }

  onHealthChange(listener: () => void): () => void {
    return this.#deps.healthNotifier.subscribe(listener);
  }

  get keepsMessages(): boolean {
    return peersKeepMessages(this.identity.memberId, this.#deps.cluster, this.#deps.localState);
  }

  get isLearner(): boolean {
    return this.#deps.raft.isLearner;
  }

  /**
   * Whether this data directory's member has caught up with its cluster at least once. If so, templates may be rendered
   * from its keys even when no leader is reachable.
   */
  get caughtUp(): boolean {
    return this.#deps.localState.caughtUp;
  }

  /**
   * Resolves once the member has {@link caughtUp}. Until then it may lack any of the cluster's keys and users, so no
   * client may reach it.
   */
  ready(): Promise<void> {
    return this.#deps.catchUp.done;
  }

  /** Number of this member's proposals that aren't applied yet. */
  get pendingProposals(): number {
    return this.#deps.proposals.size;
  }

  /** Number of this member's proposals that were rejected, lost or timed out. */
  get failedProposals(): number {
    return this.#deps.proposals.failures;
  }

  counts(): MemberCounts {
    const { operations, loop, statistics } = this.#deps;
    const { puts, deletes, ranges, txns } = operations;
    const { slowApplies, failedReads } = loop;
    return {
      puts,
      deletes,
      ranges,
      txns,
      slowApplies,
      failedReads,
      lateHeartbeats: statistics.lateHeartbeats,
    };
  }

  status(): MemberStatus {
    const { raft, loop, store, alarms, quota } = this.#deps;
    const { leader, term, commit, confState, id } = raft.status;
    const size = store.size();
    return {
      leader,
      term,
      committedIndex: commit,
      appliedIndex: loop.appliedIndex,
      revision: store.revision,
      dbSize: size.total,
      dbSizeInUse: size.inUse,
      dbSizeQuota: quota.limitBytes,
      isLearner: confState.learners.includes(id),
      errors: alarms.raised.map(({ memberID, alarm }) => `memberID:${memberID} alarm:${alarmName(alarm)} `),
    };
  }

  statistics(): MemberStatistics {
    const { statistics, cluster } = this.#deps;
    return statistics.read(new Set(cluster.members().map(({ id }) => id)));
  }

  range(request: rpc.RangeRequest, principal = ANONYMOUS): Promise<rpc.RangeResponse> {
    const read = async () => {
      recheckPermission(this.authRules, principal, this.#accesses.range, request);
      this.#deps.alarms.rejectIfCorrupt();
      const { store, clock, headers } = this.#deps;
      const result = await store.range(toRangeQuery(request));
      this.#deps.operations.ranges++;
      if (result.kvs.length <= RESPONSE_SLICE_ROWS) return headers.complete(toRangeResponse(result));
      const budget = new SliceBudget(RESPONSE_SLICE_ROWS);
      return headers.complete(await runInSlices(toLongRangeResponse(result, budget), clock));
    };
    return request.serializable ? read() : this.linearizable().then(read);
  }

  async *rangeStream(request: rpc.RangeRequest): AsyncGenerator<rpc.RangeResponse, void> {
    if (!request.serializable) await this.linearizable();
    const { store, headers } = this.#deps;
    const read = (query: RangeQuery) => {
      this.#deps.alarms.rejectIfCorrupt();
      return store.range(query);
    };
    for await (const chunk of streamRange(request, read)) yield headers.complete(chunk);
    this.#deps.operations.ranges++;
  }

  /**
   * Reads this member's applied state, without contacting the leader. Throws or rejects with `out_of_range`, like the
   * store.
   */
  readApplied(query: RangeQuery): RangeResult | Promise<RangeResult> {
    return this.#deps.store.range(query);
  }

  put(request: rpc.PutRequest, principal = ANONYMOUS): Thenable<rpc.PutResponse> {
    return this.#deps.proposer.propose({ $case: 'put', value: request }, principal);
  }

  deleteRange(request: rpc.DeleteRangeRequest, principal = ANONYMOUS): Thenable<rpc.DeleteRangeResponse> {
    return this.#deps.proposer.propose({ $case: 'deleteRange', value: request }, principal);
  }

  txn(request: rpc.TxnRequest, principal = ANONYMOUS): Thenable<rpc.TxnResponse> {
    return isReadOnly(request)
      ? this.#readTxn(request, principal)
      : this.#deps.proposer.propose({ $case: 'txn', value: request }, principal);
  }

  async #readTxn(request: rpc.TxnRequest, principal: Principal): Promise<rpc.TxnResponse> {
    if (!isSerializable(request)) await this.linearizable();
    recheckPermission(this.authRules, principal, this.#accesses.txn, request);
    this.#deps.alarms.rejectIfCorrupt();
    const response = await this.#deps.store.withReadView((txn) => readTxn({ txn }, request));
    this.#deps.operations.record('txn', response);
    return this.#deps.headers.complete(response);
  }

  async compact(request: rpc.CompactionRequest, principal = ANONYMOUS): Promise<rpc.CompactionResponse> {
    const { response, physical } = await this.#deps.proposer.propose<AppliedCompaction>(
      { $case: 'compaction', value: request },
      principal,
    );
    if (request.physical) await physical;
    return this.#deps.headers.complete(response);
  }

  async changes(request: ChangesRequest, principal = ANONYMOUS): Promise<ChangesResponse> {
    if (!request.serializable) await this.linearizable();
    recheckPermission(this.authRules, principal, this.#accesses.range, request);
    this.#deps.alarms.rejectIfCorrupt();
    const { store, clock, headers } = this.#deps;
    return headers.complete(await readKeyHistory(store, request, clock.wallMs()));
  }

  hasVersions(range: KeyRange): boolean {
    return hasVersions(this.#deps.store.tables, range);
  }

  watch(spec: WatchSpec, sink: WatchSink): Watcher {
    return this.#deps.store.watch(spec, sink);
  }

  grantedTtl(lease: bigint): number | undefined {
    return this.#deps.leases.grantedTtl(lease);
  }

  nextLeaseKey(lease: bigint, from: ByteString): ByteString | undefined {
    return this.#deps.store.nextLeaseKey(lease, from);
  }

  moveLeader(target: bigint): Promise<void> {
    return this.#deps.leadership.transferTo(target);
  }

  async hashKv(revision: number): Promise<rpc.HashKVResponse> {
    return this.#deps.headers.complete(await hashKv(this.#deps.store, revision));
  }

  isRemoved(id: bigint): boolean {
    return this.#deps.cluster.isRemoved(id);
  }

  isConnectedTo(id: bigint): boolean {
    return this.#deps.transport.activeSince(id) !== undefined;
  }

  /** Returns a member's name, or its ID if there is no such member or it has never started. */
  nameOf(id: bigint): string {
    return memberName(this.#deps.store.table('members'), id);
  }

  /** The membership as far as this member has applied the log. */
  storedCluster(): StoredCluster {
    const { directoryIdentity, cluster, store } = this.#deps;
    return {
      identity: directoryIdentity,
      members: cluster.members(),
      removed: countRemoved(store.table('removedMembers')),
      isRestored: isRestoredTerm(this.term),
    };
  }

  get singleMemberClientUrls(): readonly string[] | undefined {
    return this.#deps.cluster.isSingleMember() ? this.#deps.options.clientUrls : undefined;
  }

  get claimedBy(): string | undefined {
    return this.#deps.foreignClaims.claimedBy;
  }

  async memberList(request: rpc.MemberListRequest): Promise<rpc.MemberListResponse> {
    if (request.linearizable) await this.linearizable();
    const members = this.#deps.cluster.members().map(toRpcMember);
    return this.#deps.headers.complete({ header: revisionHeader(0), members });
  }

  async alarm(request: rpc.AlarmRequest, principal = ANONYMOUS): Promise<rpc.AlarmResponse> {
    if (request.action !== AlarmRequest_AlarmAction.Get)
      return await this.#deps.proposer.propose({ $case: 'alarm', value: request }, principal);
    const { alarms, store } = this.#deps;
    const matching = alarms.matching(request.alarm);
    return this.#deps.headers.complete({ header: revisionHeader(store.revision), alarms: matching });
  }

  /** Copies the state that this member has applied. The caller must close the copy. */
  copyState(): Promise<BackendCopy> {
    return this.#deps.store.copy();
  }

  defragment(): Promise<void> {
    return this.#stopped ? Promise.reject(etcdError('stopped')) : this.#deps.defragmenter.run();
  }

  linearizable(): Promise<void> {
    return this.#deps.loop.readIndex();
  }

  /**
   * If this member is the leader, transfers leadership to another one, so that the cluster keeps a leader when this
   * member stops.
   */
  stepDown(): Promise<void> {
    return this.#stopped ? Promise.resolve() : this.#deps.leadership.stepDown();
  }

  /** Stops serving, and writes pending changes to the state. */
  stop(): Promise<void> {
    return this.#close(true);
  }

  /** Stops serving, and writes nothing more: the log has everything that was acknowledged. */
  halt(): Promise<void> {
    return this.#close(false);
  }

  async #close(cleanly: boolean): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#deps.proposer.stop();
    await this.#deps.close(cleanly);
  }
}
