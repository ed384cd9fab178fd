import { Histogram } from '../../lib/index.ts';
import type { MemberCounts, MemberService } from '../../store/index.ts';
import { registerFileDescriptorMetrics } from '../metrics-registry/file-descriptors.ts';
import type { Registry } from '../metrics-registry/registry.ts';

/** Callbacks through which the member reports the durations of its disk operations. */
export interface MemberMeters {
  /** Duration of an fsync of the write-ahead log, in seconds. */
  walFsync(seconds: number): void;
  /** Duration of a commit of the state, in seconds. */
  backendCommit(seconds: number): void;
}

/** Counts of the proposals that this member has made. */
export interface ProposalCounts {
  readonly pendingProposals: number;
  readonly failedProposals: number;
}

/** Registers the metrics of a member that saves scheduled snapshots. */
export function registerSnapshotMetrics(
  registry: Registry,
  scheduled: { readonly lastSuccessMs: number },
): void {
  const name = 'confetd_snapshot_last_success_timestamp_seconds';
  const help = 'Unix time of the newest snapshot in --snapshot-dir; 0 if there is none.';
  registry.gauge({ name, help }, () => [[scheduled.lastSuccessMs / 1000]]);
}

const COUNTERS: Readonly<Record<keyof MemberCounts, readonly [name: string, help: string]>> = {
  puts: ['etcd_mvcc_put_total', 'Puts, including those in transactions.'],
  deletes: ['etcd_mvcc_delete_total', 'Delete operations, including those in transactions.'],
  ranges: ['etcd_mvcc_range_total', 'Reads, including those in transactions.'],
  txns: ['etcd_mvcc_txn_total', 'Transactions.'],
  slowApplies: ['etcd_server_slow_apply_total', 'How often applying an entry took more than 100 ms.'],
  failedReads: ['etcd_server_read_indexes_failed_total', 'Linearizable reads that timed out.'],
  lateHeartbeats: [
    'etcd_server_heartbeat_send_failures_total',
    'Heartbeats sent more than one interval late.',
  ],
};

/** Registers what the member counts itself. */
export function registerMemberCounts(registry: Registry, member: { counts(): MemberCounts }): void {
  for (const [field, [name, help]] of Object.entries(COUNTERS))
    registry.counter({ name, help }, () => [[member.counts()[field as keyof MemberCounts]]]);
}

/** Registers metrics with etcd's names wherever the meaning is the same. */
export function registerMetrics(
  registry: Registry,
  member: MemberService,
  proposals: ProposalCounts,
  quotaBytes: number,
): MemberMeters {
  registerFileDescriptorMetrics(registry);
  const gauge = (name: string, help: string, read: () => number) =>
    registry.gauge({ name, help }, () => [[read()]]);
  const counter = (name: string, help: string, read: () => number) =>
    registry.counter({ name, help }, () => [[read()]]);
  const flag = (condition: boolean) => (condition ? 1 : 0);
  const { memberId } = member.identity;
  gauge('etcd_server_has_leader', '1 if a leader is known.', () => flag(member.leader !== 0n));
  gauge('etcd_server_is_leader', '1 if this member is the leader.', () => flag(member.leader === memberId));
  gauge('etcd_server_is_learner', '1 if this member is a learner.', () => flag(member.status().isLearner));
  gauge('etcd_server_proposals_committed_total', 'Index of the last committed entry.', () => {
    return member.status().committedIndex;
  });
  gauge('etcd_server_proposals_applied_total', 'Index of the last applied entry.', () => {
    return member.status().appliedIndex;
  });
  gauge('etcd_server_proposals_pending', 'Proposals waiting to be committed.', () => {
    return proposals.pendingProposals;
  });
  counter('etcd_server_proposals_failed_total', 'Failed proposals.', () => {
    return proposals.failedProposals;
  });
  counter('etcd_server_leader_changes_seen_total', 'Leader changes seen by this member.', () => {
    return member.statistics().leaderChanges;
  });
  gauge('etcd_mvcc_db_total_size_in_bytes', 'Size of the database.', () => member.status().dbSize);
  gauge(
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'Size of the database, without free pages.',
    () => member.status().dbSizeInUse,
  );
  gauge('etcd_server_quota_backend_bytes', 'Database size above which puts are rejected.', () => quotaBytes);
  gauge('etcd_debugging_mvcc_current_revision', 'Current revision of the store.', () => member.revision);

  // etcd's buckets: from 1 ms to 8 s, each twice the previous one.
  const buckets = Array.from({ length: 14 }, (_, power) => 0.001 * 2 ** power);
  const durations = (name: string, operation: string) => {
    const histogram = new Histogram(buckets);
    registry.histogram({ name, help: `Duration of ${operation}.` }, () => [[histogram]]);
    return (seconds: number) => histogram.observe(seconds);
  };
  return {
    walFsync: durations('etcd_disk_wal_fsync_duration_seconds', 'an fsync of the write-ahead log'),
    backendCommit: durations('etcd_disk_backend_commit_duration_seconds', 'a database commit'),
  };
}
