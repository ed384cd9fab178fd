/** TODO: what it is, what it guarantees, where to start reading. */

export {
  bootstrapEntries,
  type InitialCluster,
  type InitialMember,
  parseInitialCluster,
  parseMembers,
} from './bootstrap.js';
export { type Discovered, type DiscoveryPorts, discover, findRegistered } from './discovery/discover.js';
export { entryOf } from './discovery/members.js';
export { discoverSrv, findSrvUrls } from './discovery/srv.js';
export { clusterId, formatId, memberId, tokenDigest } from './identity.js';
export { memberChangeFault } from './member-rules.js';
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
