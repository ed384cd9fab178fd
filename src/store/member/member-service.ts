import type { ByteString, Thenable } from '../../lib/index.ts';
import type * as rpc from '../../proto/generated/etcd_rpc.ts';
import type { ChangesRequest, ChangesResponse } from '../../proto/generated/history.ts';
import type { StoredMember } from '../../proto/generated/store.ts';
import type { Authenticator, AuthRules, Principal } from '../auth/index.ts';
import type { KeyRange, Watcher, WatchSink, WatchSpec } from '../mvcc/index.ts';
import type { V2Keys } from '../v2/index.ts';
import type { MemberStatistics } from './consensus/statistics.ts';
import type { DirectoryIdentity, MemberIdentity } from './directory/identity.ts';
import type { Leases } from './services/leases.ts';
import type { Membership } from './services/membership.ts';
import type { UserService } from './services/users.ts';

export interface MemberStatus {
  /** The leader's ID; 0n if none is known. */
  readonly leader: bigint;
  readonly term: number;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  /** Size of the state on disk, in bytes. `dbSizeInUse` doesn't include free pages. */
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  readonly dbSizeQuota: number;
  readonly isLearner: boolean;
  /** Like etcd's StatusResponse.errors: raised alarms and other problems. Empty if there are none. */
  readonly errors: readonly string[];
}

/**
 * A running member as the APIs see it. Checks that don't need the state have already been done in `server/methods/`;
 * all others are done here. Failures are ConfetdErrors with etcd's code and message. Methods whose result may be large
 * are asynchronous.
 */
export interface MemberService {
  readonly identity: MemberIdentity;
  /**
   * The leader's ID; 0n if none is known. Use this and {@link term} for response headers: `status()` also measures the
   * disk.
   */
  readonly leader: bigint;
  readonly term: number;
  /** Index of the last log entry that was applied. */
  readonly appliedIndex: number;
  /** A learner has no vote and serves only requests that need no consensus: serializable ranges and its status. */
  readonly isLearner: boolean;
  /** Users, roles and permissions, as far as this member has applied the log. */
  readonly authRules: AuthRules;
  readonly authenticator: Authenticator;
  /** Why this member can't apply entries: its disk is full, or a write hangs. Undefined if it can. */
  readonly stallCause: string | undefined;
  /** Names the disk that is full, also while entries can still be applied in memory. Undefined if none is. */
  readonly fullDisk: string | undefined;
  /**
   * Calls `listener` when the leader, the membership, the CORRUPT alarm or {@link stallCause} may have changed, until the
   * returned function is called.
   */
  onHealthChange(listener: () => void): () => void;
  status(): MemberStatus;
  statistics(): MemberStatistics;
  /** Returns free space of this member's state to the disk. Requests are served meanwhile. */
  defragment(): Promise<void>;

  // If users or roles have changed since the principal was permitted to make a request, it is authorized again before
  // it reads or is applied.
  range(request: rpc.RangeRequest, principal?: Principal): Promise<rpc.RangeResponse>;
  /** Like {@link range}, in chunks, of which only the last one has a header, `more` and the count. */
  rangeStream(request: rpc.RangeRequest): AsyncIterable<rpc.RangeResponse>;
  /** Whether all members can keep the message of a change. Only then may a principal have one. */
  readonly keepsMessages: boolean;
  put(request: rpc.PutRequest, principal?: Principal): Thenable<rpc.PutResponse>;
  deleteRange(request: rpc.DeleteRangeRequest, principal?: Principal): Thenable<rpc.DeleteRangeResponse>;
  txn(request: rpc.TxnRequest, principal?: Principal): Thenable<rpc.TxnResponse>;
  compact(request: rpc.CompactionRequest, principal?: Principal): Promise<rpc.CompactionResponse>;

  /** One page of the changes of a key or a range, with their authors. */
  changes(request: ChangesRequest, principal?: Principal): Promise<ChangesResponse>;
  /** Whether the range has keys, or has had some since the last compaction. */
  hasVersions(range: KeyRange): boolean;

  /** Never throws `out_of_range`: a start revision that was compacted is reported through the sink. */
  watch(spec: WatchSpec, sink: WatchSink): Watcher;
  readonly revision: number;
  /** The oldest revision whose history can be read; 0 if nothing has been compacted. */
  readonly compactRevision: number;

  readonly users: UserService;

  /** The same keys, as etcd's v2 API shows them. */
  readonly v2: V2Keys;

  readonly leases: Pick<Leases, 'grant' | 'revoke' | 'keepAlive' | 'timeToLive' | 'list'>;
  /** The first key from `from` on that is attached to a lease, as far as this member has applied the log. */
  nextLeaseKey(lease: bigint, from: ByteString): ByteString | undefined;

  readonly membership: Pick<Membership, 'add' | 'remove' | 'update' | 'promote'>;
  /**
   * Resolves once `target` is the leader.
   *
   * @throws `failed_precondition` if this member isn't the leader or `target` isn't a voter.
   */
  moveLeader(target: bigint): Promise<void>;
  /** Checksum of this member's state up to a revision (0: the newest). */
  hashKv(revision: number): Promise<rpc.HashKVResponse>;
  /** Whether a member with this ID was removed from the cluster. */
  isRemoved(id: bigint): boolean;
  /** Whether this member has a connection to another one. */
  isConnectedTo(id: bigint): boolean;
  /** This member's client URLs if it is the only member of its cluster; otherwise undefined. */
  readonly singleMemberClientUrls: readonly string[] | undefined;
  /** The address of a member of another cluster that takes this sole member for one of its own; otherwise undefined. */
  readonly claimedBy: string | undefined;
  memberList(request: rpc.MemberListRequest): Promise<rpc.MemberListResponse>;
  alarm(request: rpc.AlarmRequest, principal?: Principal): Promise<rpc.AlarmResponse>;
  /**
   * Resolves once this member has applied everything that the cluster had committed at the time of the call (a read
   * index).
   */
  linearizable(): Promise<void>;
}

/** What a member has counted since its start, for metrics. */
export interface MemberCounts {
  readonly puts: number;
  readonly deletes: number;
  readonly ranges: number;
  readonly txns: number;
  readonly slowApplies: number;
  /** Linearizable reads that no quorum has confirmed in time. */
  readonly failedReads: number;
  readonly lateHeartbeats: number;
}

/** The cluster according to a member's data directory. */
export interface StoredCluster {
  readonly identity: Pick<DirectoryIdentity, 'memberId' | 'clusterTokenDigest' | 'joinedExistingCluster'>;
  readonly members: readonly StoredMember[];
  /** Number of members that have ever been removed. */
  readonly removed: number;
  /** Whether the cluster was created from a snapshot, or by --force-new-cluster. */
  readonly isRestored: boolean;
}
