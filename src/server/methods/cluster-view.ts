import type { ClusterViewResponse, ClusterViewService } from '../../proto/generated/cluster_view.js';
import type { MemberService } from '../../store/index.js';
import { type MemberGate, type ServiceMethods, withExceptions } from './method.js';

/**
 * Like the list of members, the view needs a user. There are two exceptions:
 * - Root on the local socket needs no login.
 * - While there is no leader, nobody can log in. So anybody gets the view then, but without this member's errors.
 */
export function clusterViewMethods(
  member: MemberService,
  gate: MemberGate,
  certificateExpiries: (() => Promise<readonly number[]>) | undefined,
  snapshotError: (() => string) | undefined,
): ServiceMethods<typeof ClusterViewService> {
  const learner = () => true;
  const view = async () => await viewCluster(member, await certificateExpiries?.());
  const viewWithErrors = async () => ({
    ...(await view()),
    snapshotError: snapshotError?.() ?? '',
    diskError: member.stallCause ?? member.fullDisk ?? '',
    isStalled: member.stallCause !== undefined,
    claimedBy: member.claimedBy ?? '',
  });
  const forUsers = gate.method({ learner, permission: 'user', run: viewWithErrors });
  const forLocalRoot = gate.method({ learner, permission: 'none', run: viewWithErrors });
  const forAnybody = gate.method({ learner, permission: 'none', run: view });
  return {
    get: withExceptions(forUsers, ({ isLocalRoot }) => {
      if (isLocalRoot) return forLocalRoot;
      return member.leader === 0n ? forAnybody : undefined;
    }),
  };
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
    problems: [],
  };
}
