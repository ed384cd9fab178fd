/** TODO: what it is, what it guarantees, where to start reading. */

export { alarmName } from './apply/alarms.js';
export { toRpcKeyValue } from './apply/convert.js';
export { applyMemberChange } from './apply/membership.js';
export { prepareDirectory, randomId } from './directory/data-directory.js';
export type { DirectoryIdentity } from './directory/identity.js';
export { createMember, type NewMemberPorts, stagingDirectory } from './directory/new-member.js';
export type { StateDirectoryPorts } from './directory/state-directory.js';
export { archiveUnusedMember, findUnusedMember, type UnusedMemberPorts } from './directory/unused-member.js';
export { Member } from './member.js';
export type { FollowerStatistics, MemberService, MemberStatistics, StoredCluster } from './member-service.js';
export type { CompactionPolicy, MemberOptions } from './options.js';
export { peerListenerRequiredError } from './peers/peer-listener.js';
export { setRootPassword } from './root-password.js';
export { parsePeerUrls } from './services/membership.js';
export { startMember } from './start.js';
export { CLUSTER_VERSION } from './tasks/attribute-publisher.js';
