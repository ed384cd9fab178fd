// What follows from the connections of one member. See `ClusterViewResponse` in cluster_view.proto.

import type { ClusterViewResponse, MemberState } from './generated/cluster_view.ts';

export type ClusterView = Pick<ClusterViewResponse, 'name' | 'members'>;

/** The members that have started at some time, and aren't connected now. */
export function downMembers(view: ClusterView | undefined): readonly MemberState[] {
  return (view?.members ?? []).filter(({ name, isConnected }) => name !== '' && !isConnected);
}

/** Undefined if the member reaches a majority of the voters. */
export function describeLostMajority({ name, members }: ClusterView): string | undefined {
  const { spare, missing } = countVoters(members);
  if (spare >= 0 || missing.length === 0) return undefined;
  const names = missing.map((member) => member.name || 'a member that has never started');
  return `the cluster has no majority: ${name} can't reach ${names.sort().join(', ')}`;
}

/** `names` are those of members that are down. */
export function describeDown(view: ClusterView, names: readonly string[]): string {
  const { spare, missing } = countVoters(view.members);
  const risk = spare === 0 && missing.length > 0 ? ': one more failure stops the store' : '';
  const list = names.toSorted().join(', ');
  const subject = names.length === 1 ? `member ${list} is` : `members ${list} are`;
  return `${subject} down, or cut off from ${view.name}${risk}`;
}

/** `spare` is the number of connected voters beyond a majority. */
function countVoters(members: readonly MemberState[]) {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const missing = voters.filter(({ isConnected }) => !isConnected);
  return { missing, spare: voters.length - missing.length - (Math.floor(voters.length / 2) + 1) };
}
