/**
 * Cluster membership as data: who the members are, how they get their IDs, and which changes are valid. Nothing here
 * talks to raft or to peers; `store/member/` does that.
 *
 * Member and cluster IDs are derived exactly as in etcd (`identity.ts`). The validation of a membership change
 * (`member-change.ts`) depends only on replicated state, so every member reaches the same result.
 *
 * Start with `members.ts`. `initial-cluster.ts` parses --initial-cluster, and `discovery/` finds the initial members
 * through a discovery service or DNS SRV records instead.
 */

export {
  type DiscoveryDeps,
  type DiscoveryResult,
  discover,
  waitForRegisteredMembers,
} from './discovery/discover.ts';
export { discoverSrv, findSrvUrls } from './discovery/srv.ts';
export { formatRegistration } from './discovery/token.ts';
export { clusterId, formatId, hashClusterToken, memberId } from './identity.ts';
export {
  bootstrapEntries,
  type InitialCluster,
  type InitialMember,
  parseInitialCluster,
  parseMembers,
} from './initial-cluster.ts';
export { memberChangeError, toConfChange } from './member-change.ts';
export {
  countRemoved,
  getMember,
  isRemoved,
  isStarted,
  listMembers,
  type Member,
  memberName,
  putMember,
  putRemovedMember,
  RaftCluster,
  removeMember,
} from './members.ts';
export { isPeerUrl, memberAddCommand, samePeerUrls } from './peer-urls.ts';
