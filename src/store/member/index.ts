/** TODO: what it is, what it guarantees, where to start reading. */

export { alarmName } from './apply/alarms.js';
export { toRpcKeyValue } from './apply/convert.js';
export { applyMemberChange } from './apply/membership.js';
export { drawId, prepareDirectory } from './directory/data-directory.js';
export type { DirectoryIdentity } from './directory/identity.js';
export { makeMember, type NewMemberPorts, stageOf } from './directory/new-member.js';
export type { StateDirectoryPorts } from './directory/state-directory.js';
export { findUnusedMember, moveAside, type UnusedMemberPorts } from './directory/unused-member.js';
export { Member } from './member.js';
export { checkedUrls } from './membership/membership.js';
export { firstStartNeedsListener } from './membership/peer-listener.js';
export type { CompactionPolicy, MemberOptions } from './options.js';
export { startMember } from './start.js';
export type { FollowerStatistics, MemberService, MemberStatistics, StoredCluster } from './types.js';
export { CLUSTER_VERSION } from './upkeep/introduction.js';
