import type { ClusterViewResponse, ClusterViewService } from '../../proto/generated/cluster_view.js';
import type { MemberService } from '../../store/index.js';
import type { MemberGate, ServiceMethods } from './method.js';

/**
 * Like the list of members, the view needs a user, except while there is no leader: nobody can log in then. Root on the
 * local socket needs none.
 */
export function clusterViewMethods(
  member: MemberService,
  gate: MemberGate,
  certificateExpiries: (() => Promise<readonly number[]>) | undefined,
  snapshotError: (() => string) | undefined,
): ServiceMethods<typeof ClusterViewService> {
  const learner = () => true;
  const run = async () => await viewCluster(member, await certificateExpiries?.());
  const runWithError = async () => ({
    ...(await run()),
    snapshotError: snapshotError?.() ?? '',
    diskError: member.stallCause ?? member.fullDisk ?? '',
    isStalled: member.stallCause !== undefined,
    claimedBy: member.claimedBy ?? '',
  });
  const forUsers = gate.method({ learner, permission: 'user', run: runWithError });
  const forRoot = gate.method({ learner, permission: 'none', run: runWithError });
  const forAll = gate.method({ learner, permission: 'none', run });
  const get = (...[request, caller]: Parameters<typeof forUsers>) => {
    if (caller?.isLocalRoot === true) return forRoot(request, caller);
    return (member.leader === 0n ? forAll : forUsers)(request, caller);
  };
  return { get: Object.assign(get, { permission: forUsers.permission }) };
}

/** Says which members this one reaches. `certificateExpiries` are in Unix seconds. */
async function viewCluster(
  member: MemberService,
  certificateExpiries: readonly number[] = [],
): Promise<ClusterViewResponse> {
  const { members } = await member.memberList({ linearizable: false });
  return {
    name: member.identity.name,
    members: members.map(({ ID, name, isLearner }) => ({
      // The first peer to connect with the ID of a member that hasn't started becomes that member, so the ID is hidden.
      ID: name === '' ? 0n : ID,
      name,
      isLearner,
      isConnected: ID === member.identity.memberId || member.isConnectedTo(ID),
    })),
    certificateExpiry: certificateExpiries.length === 0 ? 0 : Math.min(...certificateExpiries),
    snapshotError: '',
    diskError: '',
    isStalled: false,
    claimedBy: '',
  };
}
