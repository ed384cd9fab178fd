/** TODO: what it is, what it guarantees, where to start reading. */

export {
  type DiscoveryPorts,
  type DiscoveryResult,
  discover,
  waitForRegisteredMembers,
} from './discovery/discover.js';
export { formatRegistration } from './discovery/members.js';
export { discoverSrv, findSrvUrls } from './discovery/srv.js';
export { clusterId, formatId, memberId, tokenDigest } from './identity.js';
export {
  bootstrapEntries,
  type InitialCluster,
  type InitialMember,
  parseInitialCluster,
  parseMembers,
} from './initial-cluster.js';
export { memberChangeError } from './member-change.js';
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
  removeMember,
} from './members.js';
export { isPeerUrl, samePeerUrls } from './peer-urls.js';
