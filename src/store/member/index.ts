/**
 * One running member of a cluster, the counterpart of etcd's `etcdserver`: it joins raft, the WAL and the MVCC store
 * into a replicated state machine. A write is acknowledged only after it is durable on a quorum and applied here, and
 * reads are linearizable unless the client asks otherwise. After a fatal error the member halts instead of diverging.
 *
 * Start with `member-service.ts` (the API), `start.ts` (the wiring) and `consensus/raft-loop.ts`. The directories, from
 * the bottom (src/layers.yaml says which may import which):
 *
 * - `log/`: the encoding of entries, and the log as raft reads it;
 * - `apply/`: applies committed entries, deterministically;
 * - `directory/`: the data directory, and the installation of snapshots;
 * - `peers/`: bootstrapping, the checks on peers that connect, and requests to them;
 * - `consensus/`: the raft loop, proposals and read indexes;
 * - `services/`: requests for leases, users, membership, history and the v2 API;
 * - `tasks/`: background tasks, such as lease expiry, compaction and the corruption check.
 *
 * A member serves clients only after `tasks/catch-up.ts`. A change of the membership is checked on the leader
 * (`services/membership.ts`), and again on every member that applies it (`apply/membership.ts`).
 */

export { Alarms } from './apply/alarms.ts';
export { CLUSTER_VERSION } from './apply/cluster-version.ts';
export { applyMemberChange } from './apply/membership.ts';
export type { FollowerStatistics, MemberStatistics } from './consensus/statistics.ts';
export {
  createMember,
  type NewMemberDeps,
  prepareDirectory,
  randomId,
  stagingDirectory,
} from './directory/data-directory.ts';
export { checkFormat } from './directory/format.ts';
export type { DirectoryIdentity } from './directory/identity.ts';
export { moveMember } from './directory/move-member.ts';
export { readCurrent, type StateDirectoryDeps } from './directory/state-directory.ts';
export { archiveUnusedMember, findUnusedMember, type UnusedMemberDeps } from './directory/unused-member.ts';
export { Member } from './member.ts';
export type { MemberCounts, MemberService, MemberStatus, StoredCluster } from './member-service.ts';
export type { MemberOptions } from './options.ts';
export { peerListenerRequiredError } from './peers/peer-listener.ts';
export { setRootPassword } from './root-password.ts';
export { parsePeerUrls } from './services/membership.ts';
export { startMember } from './start.ts';
export type { CompactionPolicy } from './tasks/auto-compactor.ts';
