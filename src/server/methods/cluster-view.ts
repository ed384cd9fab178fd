import type { ClusterViewResponse, ClusterViewService } from '../../proto/generated/cluster_view.ts';
import type { MemberService } from '../../store/index.ts';
import type { OwnProblems } from '../problems/list.ts';
import { viewCluster } from '../problems/member.ts';
import { publicProblems } from '../problems/reasons.ts';
import { type MemberGate, type ServiceMethods, withExceptions } from './method.ts';

/**
 * Like the list of members, the view needs a user. There are two exceptions:
 * - Root on the local socket needs no login.
 * - While there is no leader, nobody can log in. So anybody gets the view then, but only with the public problems.
 */
export function clusterViewMethods(
  member: MemberService,
  gate: MemberGate,
  ownProblems: OwnProblems | undefined,
): ServiceMethods<typeof ClusterViewService> {
  const learner = () => true;
  const view = async (): Promise<ClusterViewResponse> => {
    const problems = [...((await ownProblems?.()) ?? [])];
    const { members } = await member.memberList({ linearizable: false });
    return { ...viewCluster(member, members), problems };
  };
  const publicView = async (): Promise<ClusterViewResponse> => {
    const whole = await view();
    return member.authRules.isEnabled ? { ...whole, problems: publicProblems(whole.problems) } : whole;
  };
  const forUsers = gate.method({ learner, permission: 'user', run: view });
  const forLocalRoot = gate.method({ learner, permission: 'none', run: view });
  const forAnybody = gate.method({ learner, permission: 'none', run: publicView });
  return {
    get: withExceptions(forUsers, ({ isLocalRoot }) => {
      if (isLocalRoot) return forLocalRoot;
      return member.leader === 0n ? forAnybody : undefined;
    }),
  };
}
