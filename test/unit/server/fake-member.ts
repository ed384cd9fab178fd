import { type ByteString, type KeyRange, toBytes } from '../../../src/lib/bytes.ts';
import { ConfetdError } from '../../../src/lib/errors.ts';
import { etcdError } from '../../../src/lib/etcd-errors.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { enumName } from '../../../src/proto/enum-name.ts';
import type * as rpc from '../../../src/proto/generated/etcd_rpc.ts';
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  type ResponseHeader,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { type ChangesRequest, ChangesResponse } from '../../../src/proto/generated/history.ts';
import { ANONYMOUS, type Authenticator, type Principal } from '../../../src/store/auth/types.ts';
import type { MemberStatistics } from '../../../src/store/member/consensus/statistics.ts';
import type { MemberIdentity } from '../../../src/store/member/directory/identity.ts';
import type { MemberService, MemberStatus } from '../../../src/store/member/member-service.ts';
import type { StoreEvent, Watcher, WatchSink, WatchSpec } from '../../../src/store/mvcc/types.ts';
import type { V2Keys } from '../../../src/store/v2/types.ts';
import { FakeKeys, toWire } from './fake-keys.ts';
import { FakeRules } from './fake-rules.ts';
import { FakeUsers } from './fake-users.ts';
import { FakeWatcher } from './fake-watcher.ts';

interface Lease {
  ttl: number;
  keys: Set<ByteString>;
}

/**
 * A member without a log or a disk: one map of keys, all history, and watchers that keep a position. It follows etcd's
 * rules as far as the API's tests need them, and lets them remove the leader or inject a failure.
 */
export class FakeMember implements MemberService {
  keepsMessages = true;
  readonly identity: MemberIdentity = {
    memberId: 0x8e9e05c52164694dn,
    clusterId: 0xcdf818194e3a8c32n,
    directoryId: 5n,
    name: 'default',
  };
  /** The server compares the time of a commit with its own clock, so both need the same origin. */
  readonly #clock = new NodeClock();
  #leader = this.identity.memberId;
  readonly #healthListeners = new Set<() => void>();
  readonly authRules = new FakeRules();
  readonly authenticator: Authenticator = this.authRules;
  readonly users = new FakeUsers();
  readonly leases: MemberService['leases'] = {
    grant: (request) => this.#leaseGrant(request),
    revoke: (request) => this.#leaseRevoke(request),
    keepAlive: (id) => this.#leaseKeepAlive(id),
    timeToLive: (request) => this.#leaseTimeToLive(request),
    list: () => this.#leaseLeases(),
  };
  readonly membership: MemberService['membership'] = {
    add: (request) => this.#memberAdd(request),
    remove: (request) => this.#memberRemove(request),
    update: (request) => this.#memberUpdate(request),
    promote: (request) => this.#memberPromote(request),
  };
  readonly term = 2;
  isLearner = false;
  /** The author of the last put. */
  principal: Principal | undefined;
  errors: string[] = [];
  stallCause: string | undefined;
  fullDisk: string | undefined;
  revision = 1;
  compacted = 0;
  /** Thrown by the next call of the named method. */
  readonly failures = new Map<string, unknown>();
  /** Awaited by every leaseKeepAlive and linearizable. */
  gate: Promise<void> = Promise.resolve();
  keepAlivesInFlight = 0;
  maxKeepAlives = 0;
  readonly watchers = new Set<FakeWatcher>();
  readonly history: { revision: number; events: StoreEvent[] }[] = [];
  /** The members of the cluster. Changes aren't validated here. */
  members: rpc.Member[] = [
    {
      ID: this.identity.memberId,
      name: this.identity.name,
      peerURLs: ['http://localhost:2380'],
      clientURLs: ['http://localhost:2379'],
      isLearner: false,
    },
  ];
  /** For tests of the v2 API to replace. */
  v2: V2Keys = {
    get: () => Promise.reject(new Error('not faked')),
    change: () => Promise.reject(new Error('not faked')),
    watch: () => {
      throw new Error('not faked');
    },
    counts: new Map(),
  };
  readonly #keys = new FakeKeys((lease, key) => void this.#lease(lease).keys.add(key));
  readonly #leases = new Map<bigint, Lease>();
  readonly #removed = new Set<bigint>();
  readonly #alarms: rpc.AlarmMember[] = [];

  get compactRevision(): number {
    return this.compacted;
  }

  get appliedIndex(): number {
    return this.revision + 2;
  }

  get leader(): bigint {
    return this.#leader;
  }

  set leader(id: bigint) {
    this.#leader = id;
    for (const listener of this.#healthListeners) listener();
  }

  onHealthChange(listener: () => void): () => void {
    this.#healthListeners.add(listener);
    return () => void this.#healthListeners.delete(listener);
  }

  status(): MemberStatus {
    const { leader, term, revision, errors } = this;
    return {
      leader,
      term,
      committedIndex: revision + 3,
      appliedIndex: this.appliedIndex,
      revision,
      dbSize: 20480,
      dbSizeInUse: 16384,
      dbSizeQuota: 2 ** 31,
      isLearner: this.isLearner,
      errors,
    };
  }

  statistics(): MemberStatistics {
    const { identity, leader } = this;
    const idle = { count: 0, perSecond: 0, bytesPerSecond: 0 };
    return {
      ...identity,
      startedAtMs: 0,
      role: leader === identity.memberId ? 'leader' : 'follower',
      leader,
      leaderSinceMs: 0,
      leaderChanges: 1,
      sent: idle,
      received: idle,
      followers: new Map(),
    };
  }

  defragmented = 0;

  async defragment(): Promise<void> {
    this.defragmented++;
  }

  async *rangeStream(request: rpc.RangeRequest): AsyncGenerator<rpc.RangeResponse, void> {
    yield await this.range(request);
  }

  async range(request: rpc.RangeRequest): Promise<rpc.RangeResponse> {
    this.#maybeFail('range');
    if (request.revision > this.revision) {
      throw new ConfetdError('out_of_range', 'etcdserver: mvcc: required revision is a future revision');
    }
    const kvs = this.#keys.select(request.key, request.rangeEnd).map(toWire);
    const limited = request.limit > 0 ? kvs.slice(0, request.limit) : kvs;
    return {
      header: this.#header(),
      kvs: request.countOnly ? [] : limited,
      more: limited.length < kvs.length,
      count: kvs.length,
    };
  }

  async put(request: rpc.PutRequest, principal = ANONYMOUS): Promise<rpc.PutResponse> {
    this.principal = principal;
    this.#maybeFail('put');
    const events: StoreEvent[] = [];
    const prevKv = this.#keys.put(request, this.revision + 1, events);
    this.#commit(events);
    return { header: this.#header(), prevKv: request.prevKv ? prevKv : undefined };
  }

  async deleteRange(request: rpc.DeleteRangeRequest): Promise<rpc.DeleteRangeResponse> {
    this.#maybeFail('deleteRange');
    const events: StoreEvent[] = [];
    const deleted = this.#keys.delete(request, this.revision + 1, events);
    this.#commit(events);
    return {
      header: this.#header(),
      deleted: deleted.length,
      prevKvs: request.prevKv ? deleted.map(toWire) : [],
    };
  }

  async txn(request: rpc.TxnRequest): Promise<rpc.TxnResponse> {
    this.#maybeFail('txn');
    const events: StoreEvent[] = [];
    const response = this.#keys.txn(request, this.revision + 1, events);
    this.#commit(events);
    return { ...response, header: this.#header() };
  }

  async compact(request: rpc.CompactionRequest): Promise<rpc.CompactionResponse> {
    if (request.revision > this.revision) {
      throw new ConfetdError('out_of_range', 'etcdserver: mvcc: required revision is a future revision');
    }
    if (request.revision <= this.compacted) {
      throw new ConfetdError('out_of_range', 'etcdserver: mvcc: required revision has been compacted');
    }
    this.compacted = request.revision;
    return { header: this.#header() };
  }

  watch(spec: WatchSpec, sink: WatchSink): Watcher {
    const watcher = new FakeWatcher(this, spec, sink);
    this.watchers.add(watcher);
    watcher.catchUp();
    return watcher;
  }

  async #leaseGrant(request: rpc.LeaseGrantRequest): Promise<rpc.LeaseGrantResponse> {
    const ID = request.ID === 0n ? BigInt(this.#leases.size + 1000) : request.ID;
    if (this.#leases.has(ID))
      throw new ConfetdError('failed_precondition', 'etcdserver: lease already exists');
    this.#leases.set(ID, { ttl: Math.max(request.TTL, 2), keys: new Set() });
    return { header: this.#header(), ID, TTL: Math.max(request.TTL, 2), error: '' };
  }

  async #leaseRevoke(request: rpc.LeaseRevokeRequest): Promise<rpc.LeaseRevokeResponse> {
    const lease = this.#lease(request.ID);
    const events: StoreEvent[] = [];
    for (const key of [...lease.keys].sort()) {
      this.#keys.delete({ key: toBytes(key), rangeEnd: Buffer.alloc(0) }, this.revision + 1, events);
    }
    this.#leases.delete(request.ID);
    this.#commit(events);
    return { header: this.#header() };
  }

  async #leaseKeepAlive(id: bigint): Promise<number> {
    this.keepAlivesInFlight++;
    this.maxKeepAlives = Math.max(this.maxKeepAlives, this.keepAlivesInFlight);
    await this.gate;
    this.keepAlivesInFlight--;
    this.#maybeFail('leaseKeepAlive');
    return this.#leases.get(id)?.ttl ?? 0;
  }

  async #leaseTimeToLive(request: rpc.LeaseTimeToLiveRequest): Promise<rpc.LeaseTimeToLiveResponse> {
    const { ttl, keys } = this.#lease(request.ID);
    const listed = request.keys ? [...keys].map(toBytes) : [];
    return { header: this.#header(), ID: request.ID, TTL: ttl, grantedTTL: ttl, keys: listed };
  }

  nextLeaseKey(lease: bigint, from: ByteString): ByteString | undefined {
    return [...(this.#leases.get(lease)?.keys ?? [])].sort().find((key) => key >= from);
  }

  async #leaseLeases(): Promise<rpc.LeaseLeasesResponse> {
    return { header: this.#header(), leases: [...this.#leases.keys()].map((ID) => ({ ID })) };
  }

  async changes({ key, revision }: ChangesRequest): Promise<ChangesResponse> {
    this.#maybeFail('changes');
    return ChangesResponse.fromPartial({ header: this.#header(), changes: [{ key, revision }] });
  }

  hasVersions({ key, end }: KeyRange): boolean {
    const isInRange = ({ kv }: StoreEvent) => (end === '' ? kv.key === key : kv.key >= key && kv.key < end);
    return this.history.some(({ events }) => events.some(isInRange));
  }

  singleMemberClientUrls: readonly string[] | undefined;
  claimedBy: string | undefined;

  async memberList(_request: rpc.MemberListRequest): Promise<rpc.MemberListResponse> {
    this.#maybeFail('memberList');
    return { header: this.#header(), members: this.members };
  }

  async #memberAdd({ peerURLs, isLearner }: rpc.MemberAddRequest): Promise<rpc.MemberAddResponse> {
    this.#maybeFail('memberAdd');
    const member = {
      ID: this.identity.memberId + BigInt(this.members.length),
      name: '',
      peerURLs,
      clientURLs: [],
      isLearner,
    };
    this.members = [...this.members, member];
    return { header: undefined, member, members: this.members };
  }

  async #memberRemove({ ID }: rpc.MemberRemoveRequest): Promise<rpc.MemberRemoveResponse> {
    this.#member(ID);
    this.#removed.add(ID);
    this.members = this.members.filter((member) => member.ID !== ID);
    return { header: undefined, members: this.members };
  }

  async #memberUpdate({ ID, peerURLs }: rpc.MemberUpdateRequest): Promise<rpc.MemberUpdateResponse> {
    this.#member(ID).peerURLs = peerURLs;
    return { header: undefined, members: this.members };
  }

  isConnectedTo(): boolean {
    return true;
  }

  isRemoved(id: bigint): boolean {
    return this.#removed.has(id);
  }

  async #memberPromote({ ID }: rpc.MemberPromoteRequest): Promise<rpc.MemberPromoteResponse> {
    this.#member(ID).isLearner = false;
    return { header: undefined, members: this.members };
  }

  async moveLeader(target: bigint): Promise<void> {
    this.#maybeFail('moveLeader');
    this.leader = this.#member(target).ID;
  }

  async hashKv(revision: number): Promise<rpc.HashKVResponse> {
    this.#maybeFail('hashKv');
    return {
      header: this.#header(),
      hash: 0xc0ffee + revision,
      compactRevision: this.compacted,
      hashRevision: revision,
    };
  }

  async alarm(request: rpc.AlarmRequest): Promise<rpc.AlarmResponse> {
    if (request.action === AlarmRequest_AlarmAction.Activate) {
      this.#alarms.push({ memberID: request.memberID, alarm: request.alarm });
      this.errors.push(
        `memberID:${request.memberID} alarm:${enumName(AlarmType, request.alarm)?.toUpperCase()} `,
      );
    }
    return { header: this.#header(), alarms: [...this.#alarms] };
  }

  async linearizable(): Promise<void> {
    await this.gate;
    this.#maybeFail('linearizable');
  }

  /** Writes many keys in one revision. */
  putAll(pairs: readonly (readonly [string, Buffer])[]): void {
    const events: StoreEvent[] = [];
    for (const [key, value] of pairs) {
      const request = {
        key: Buffer.from(key),
        value,
        lease: 0n,
        prevKv: false,
        ignoreValue: false,
        ignoreLease: false,
      };
      this.#keys.put(request, this.revision + 1, events);
    }
    this.#commit(events);
  }

  #maybeFail(method: string): void {
    if (!this.failures.has(method)) return;
    const failure = this.failures.get(method);
    this.failures.delete(method);
    throw failure;
  }

  #header(): ResponseHeader {
    const { clusterId, memberId } = this.identity;
    return { clusterId, memberId, revision: this.revision, raftTerm: 2 };
  }

  #member(id: bigint): rpc.Member {
    const member = this.members.find(({ ID }) => ID === id);
    if (member === undefined) throw etcdError('memberNotFound');
    return member;
  }

  #lease(id: bigint): Lease {
    const lease = this.#leases.get(id);
    if (lease === undefined) throw new ConfetdError('not_found', 'etcdserver: requested lease not found');
    return lease;
  }

  #commit(events: StoreEvent[]): void {
    if (events.length === 0) return;
    this.revision++;
    this.history.push({ revision: this.revision, events });
    const committedAtMs = this.#clock.monotonicMs();
    for (const watcher of this.watchers) watcher.live(committedAtMs);
  }
}
