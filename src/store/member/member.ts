import type { ByteString, Thenable } from '../../lib/index.js';
import { etcdError, isRestoredTerm, runInSlices, SliceBudget } from '../../lib/index.js';
import type * as rpc from '../../proto/generated/etcd_rpc.js';
import { AlarmRequest_AlarmAction } from '../../proto/generated/etcd_rpc.js';
import type { ChangesRequest, ChangesResponse } from '../../proto/generated/history.js';
import {
  Accesses,
  ANONYMOUS,
  type Authenticator,
  type Author,
  type AuthRules,
  recheckPermission,
} from '../auth/index.js';
import { countRemoved, memberName } from '../cluster/index.js';
import type {
  BackendCopy,
  KeyRange,
  RangeQuery,
  RangeResult,
  Watcher,
  WatchSink,
  WatchSpec,
} from '../mvcc/index.js';
import { hasVersions } from '../mvcc/index.js';
import type { V2Keys } from '../v2/index.js';
import { alarmName } from './apply/alarms.js';
import type { AppliedCompaction } from './apply/apply.js';
import { downgradeTarget } from './apply/cluster-version.js';
import { revisionHeader, toLongRangeResponse, toRangeQuery, toRangeResponse } from './apply/convert.js';
import { isReadOnly, isSerializable, readTxn } from './apply/txn.js';
import type { Defragmentation } from './directory/defragmentation.js';
import type {
  Identity,
  MemberService,
  MemberStatistics,
  MemberStatus,
  StoredCluster,
  UserService,
} from './member-service.js';
import { keyHistory } from './services/history.js';
import type { Leases } from './services/leases.js';
import { type Membership, toRpcMember } from './services/membership.js';
import { readInParts } from './services/range-stream.js';
import type { Serving } from './serving.js';
import { hashKv } from './tasks/corruption-checker.js';

/** Rows converted into a response in one turn. */
const RESPONSE_SLICE_ROWS = 500;

export interface MemberParts extends Serving {
  readonly leases: Leases;
  readonly authenticator: Authenticator;
  readonly users: UserService;
  readonly v2: V2Keys;
  readonly membership: Membership;
  readonly defragmentation: Defragmentation;
  /** Releases what the member holds, in order. If `cleanly`, pending changes are first written to the state. */
  close(cleanly: boolean): Promise<void>;
}

/** A running member, with the operations that clients can request. */
export class Member implements MemberService {
  readonly identity: Identity;
  readonly rules: AuthRules;
  readonly authenticator: Authenticator;
  readonly users: UserService;
  readonly v2: V2Keys;
  readonly #parts: MemberParts;
  readonly #accesses = new Accesses((lease, from) => this.nextLeaseKey(lease, from));
  #stopped = false;

  constructor(parts: MemberParts) {
    this.identity = parts.identity;
    this.rules = parts.auth;
    this.authenticator = parts.authenticator;
    this.users = parts.users;
    this.v2 = parts.v2;
    this.#parts = parts;
  }

  get revision(): number {
    return this.#parts.store.revision;
  }

  get compactRevision(): number {
    return this.#parts.store.compactedRevision;
  }

  get leader(): bigint {
    return this.#parts.raft.status.leader;
  }

  get term(): number {
    return this.#parts.raft.term;
  }

  get appliedIndex(): number {
    return this.#parts.loop.appliedIndex;
  }

  get isLearner(): boolean {
    return this.#parts.raft.isLearner;
  }

  /**
   * Whether this data directory's member has caught up with its cluster at least once. If so, its state is worth
   * rendering even when no leader can be asked.
   */
  get caughtUp(): boolean {
    return this.#parts.local.caughtUp;
  }

  /** Number of this member's requests that are in the log but not yet applied, or on the way there. */
  get pendingProposals(): number {
    return this.#parts.proposals.size;
  }

  /** Number of this member's requests that the log didn't take. */
  get failedProposals(): number {
    return this.#parts.proposals.failures;
  }

  status(): MemberStatus {
    const { raft, loop, store, alarms, quota } = this.#parts;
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
    const { statistics, members } = this.#parts;
    return statistics.read(new Set(members().map(({ id }) => id)));
  }

  range(request: rpc.RangeRequest, author = ANONYMOUS): Promise<rpc.RangeResponse> {
    const read = async () => {
      recheckPermission(this.rules, author, this.#accesses.range, request);
      this.#parts.alarms.refuseIfCorrupt();
      const { store, clock, headers } = this.#parts;
      const result = await store.range(toRangeQuery(request));
      if (result.kvs.length <= RESPONSE_SLICE_ROWS) return headers.complete(toRangeResponse(result));
      const pace = new SliceBudget(RESPONSE_SLICE_ROWS);
      return headers.complete(await runInSlices(toLongRangeResponse(result, pace), () => clock.yield()));
    };
    return request.serializable ? read() : this.linearizable().then(read);
  }

  async *rangeStream(request: rpc.RangeRequest): AsyncGenerator<rpc.RangeResponse, void> {
    if (!request.serializable) await this.linearizable();
    const { store, headers } = this.#parts;
    const read = (query: RangeQuery) => {
      this.#parts.alarms.refuseIfCorrupt();
      return store.range(query);
    };
    for await (const part of readInParts(request, read)) yield headers.complete(part);
  }

  /**
   * Reads this member's applied state, without asking the leader. Throws or rejects with `out_of_range`, like the
   * store.
   */
  readApplied(query: RangeQuery): RangeResult | Promise<RangeResult> {
    return this.#parts.store.range(query);
  }

  put(request: rpc.PutRequest, author = ANONYMOUS): Thenable<rpc.PutResponse> {
    return this.#parts.proposer.propose({ $case: 'put', value: request }, author);
  }

  deleteRange(request: rpc.DeleteRangeRequest, author = ANONYMOUS): Thenable<rpc.DeleteRangeResponse> {
    return this.#parts.proposer.propose({ $case: 'deleteRange', value: request }, author);
  }

  txn(request: rpc.TxnRequest, author = ANONYMOUS): Thenable<rpc.TxnResponse> {
    return isReadOnly(request)
      ? this.#readTxn(request, author)
      : this.#parts.proposer.propose({ $case: 'txn', value: request }, author);
  }

  async #readTxn(request: rpc.TxnRequest, author: Author): Promise<rpc.TxnResponse> {
    if (!isSerializable(request)) await this.linearizable();
    recheckPermission(this.rules, author, this.#accesses.txn, request);
    this.#parts.alarms.refuseIfCorrupt();
    return this.#parts.headers.complete(
      await this.#parts.store.withReadView((txn) => readTxn({ txn }, request)),
    );
  }

  async compact(request: rpc.CompactionRequest, author = ANONYMOUS): Promise<rpc.CompactionResponse> {
    const { response, physical } = await this.#parts.proposer.propose<AppliedCompaction>(
      { $case: 'compaction', value: request },
      author,
    );
    if (request.physical) await physical;
    return this.#parts.headers.complete(response);
  }

  async changes(request: ChangesRequest, author = ANONYMOUS): Promise<ChangesResponse> {
    if (!request.serializable) await this.linearizable();
    recheckPermission(this.rules, author, this.#accesses.range, request);
    this.#parts.alarms.refuseIfCorrupt();
    return this.#parts.headers.complete(await keyHistory(this.#parts.store, request));
  }

  hasVersions(range: KeyRange): boolean {
    return hasVersions(this.#parts.store.tables, range);
  }

  watch(spec: WatchSpec, sink: WatchSink): Watcher {
    return this.#parts.store.watch(spec, sink);
  }

  leaseGrant(request: rpc.LeaseGrantRequest, author = ANONYMOUS): Promise<rpc.LeaseGrantResponse> {
    return this.#parts.leases.grant(request, author);
  }

  leaseRevoke(request: rpc.LeaseRevokeRequest, author = ANONYMOUS): Promise<rpc.LeaseRevokeResponse> {
    return this.#parts.leases.revoke(request, author);
  }

  leaseKeepAlive(id: bigint): Promise<number> {
    return this.#parts.leases.keepAlive(id);
  }

  leaseTimeToLive(request: rpc.LeaseTimeToLiveRequest): Promise<rpc.LeaseTimeToLiveResponse> {
    return this.#parts.leases.timeToLive(request);
  }

  leaseLeases(): Promise<rpc.LeaseLeasesResponse> {
    return this.#parts.leases.list();
  }

  nextLeaseKey(lease: bigint, from: ByteString): ByteString | undefined {
    return this.#parts.store.nextLeaseKey(lease, from);
  }

  memberAdd(request: rpc.MemberAddRequest, author?: Author): Promise<rpc.MemberAddResponse> {
    return this.#parts.membership.add(request, author);
  }

  memberRemove(request: rpc.MemberRemoveRequest, author?: Author): Promise<rpc.MemberRemoveResponse> {
    return this.#parts.membership.remove(request, author);
  }

  memberUpdate(request: rpc.MemberUpdateRequest, author?: Author): Promise<rpc.MemberUpdateResponse> {
    return this.#parts.membership.update(request, author);
  }

  memberPromote(request: rpc.MemberPromoteRequest, author?: Author): Promise<rpc.MemberPromoteResponse> {
    return this.#parts.membership.promote(request, author);
  }

  moveLeader(target: bigint): Promise<void> {
    return this.#parts.leadership.moveTo(target);
  }

  async hashKv(revision: number): Promise<rpc.HashKVResponse> {
    return this.#parts.headers.complete(await hashKv(this.#parts.store, revision));
  }

  isRemoved(id: bigint): boolean {
    return this.#parts.isRemoved(id);
  }

  /** The member's ID if there is no such member, or if it has never been started. */
  nameOf(id: bigint): string {
    return memberName(this.#parts.store.table('members'), id);
  }

  /** The membership as far as this member has applied the log. */
  storedCluster(): StoredCluster {
    const { directoryIdentity, members, store } = this.#parts;
    return {
      identity: directoryIdentity,
      members: members(),
      removed: countRemoved(store.table('removedMembers')),
      isRestored: isRestoredTerm(this.term),
    };
  }

  get singleMemberClientUrls(): readonly string[] | undefined {
    return this.#parts.isAlone() ? this.#parts.options.clientUrls : undefined;
  }

  async memberList(request: rpc.MemberListRequest): Promise<rpc.MemberListResponse> {
    if (request.linearizable) await this.linearizable();
    const members = this.#parts.members().map(toRpcMember);
    return this.#parts.headers.complete({ header: revisionHeader(0), members });
  }

  async alarm(request: rpc.AlarmRequest, author = ANONYMOUS): Promise<rpc.AlarmResponse> {
    if (request.action !== AlarmRequest_AlarmAction.Get)
      return await this.#parts.proposer.propose({ $case: 'alarm', value: request }, author);
    const { alarms, store } = this.#parts;
    const wanted = alarms.matching(request.alarm);
    return this.#parts.headers.complete({ header: revisionHeader(store.revision), alarms: wanted });
  }

  get downgradeTarget(): string {
    return downgradeTarget(this.#parts.store);
  }

  async downgrade(request: rpc.DowngradeRequest, author = ANONYMOUS): Promise<void> {
    const { proposer } = this.#parts;
    await proposer.propose({ $case: 'downgrade', value: request }, author);
  }

  /** Makes a copy of the state applied here. The caller must close it. */
  copyState(): Promise<BackendCopy> {
    return this.#parts.store.copy();
  }

  defragment(): Promise<void> {
    return this.#stopped ? Promise.reject(etcdError('stopped')) : this.#parts.defragmentation.run();
  }

  linearizable(): Promise<void> {
    return this.#parts.loop.readIndex();
  }

  /**
   * If this member leads, transfers leadership to another one, so that the cluster keeps a leader when this member
   * stops.
   */
  stepDown(): Promise<void> {
    return this.#stopped ? Promise.resolve() : this.#parts.leadership.stepDown();
  }

  /** Stops serving, and writes pending changes to the state. */
  stop(): Promise<void> {
    return this.#end(true);
  }

  /** Stops serving, and writes nothing more: the log has everything that was acknowledged. */
  halt(): Promise<void> {
    return this.#end(false);
  }

  async #end(cleanly: boolean): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#parts.proposer.stop();
    await this.#parts.close(cleanly);
  }
}
