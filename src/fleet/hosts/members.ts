// Which hosts are members, and what confetctl and the page learn from a member's connections, which show a crash sooner
// than the hosts' leases do.

import type { ClusterViewResponse, MemberState } from '../../proto/generated/cluster_view.js';
import type { Member } from '../../proto/generated/etcd_rpc.js';
import type { Host } from './list.js';

export type ClusterView = Pick<ClusterViewResponse, 'name' | 'members'>;

/**
 * The IDs of the removed members that still have records. `members` must have been read after `hosts`, or a new member
 * would look removed. A restore or a replacement gives a member a new ID, so a host also stays a member by its name.
 *
 * If no member is a host, the store is an external one, and no host counts as removed. After a move to etcd, the report
 * of a former member has its old ID until the host reports again, and a request must not succeed without that host.
 */
export function removedMembers(
  hosts: readonly Host[],
  members: readonly Pick<Member, 'ID' | 'name'>[],
): readonly string[] {
  const others = hosts.filter((host) => !members.some((member) => isHostOf(member, host)));
  return others.length === hosts.length ? [] : others.flatMap(({ member }) => member ?? []);
}

export function isHostOf({ ID, name }: Pick<Member, 'ID' | 'name'>, host: Host): boolean {
  return host.member === ID.toString(16) || host.name === name;
}

/** The members that have started at some time, and aren't connected now. */
export function downMembers(view: ClusterView | undefined): readonly MemberState[] {
  return (view?.members ?? []).filter(({ name, isConnected }) => name !== '' && !isConnected);
}

/** The host of a member that is down is offline, even if its lease has yet to expire. */
export function withPresence(host: Host, down: readonly MemberState[]): Host {
  const isDown = host.presence === 'running' && down.some(({ ID }) => ID.toString(16) === host.member);
  return isDown ? { ...host, presence: 'offline' } : host;
}

/** Undefined if the member reaches a majority of the voters. */
export function describeLostMajority({ name, members }: ClusterView): string | undefined {
  const { spare, missing } = countVoters(members);
  if (spare >= 0 || missing.length === 0) return undefined;
  return `the cluster has no majority: ${name} can't reach ${listNames(missing)}`;
}

/** Undefined if no member is down. A member is also named by its host, if that is among `hosts` with another name. */
export function describeDownMembers(view: ClusterView, hosts: readonly Host[]): string | undefined {
  const down = downMembers(view).map((member) => {
    const { name } = hosts.find((host) => isHostOf(member, host)) ?? member;
    return name === member.name ? member : { name: `${member.name} (${name})` };
  });
  if (down.length === 0) return undefined;
  const { spare, missing } = countVoters(view.members);
  const risk = spare === 0 && missing.length > 0 ? ': one more failure stops the store' : '';
  const subject = down.length === 1 ? `member ${listNames(down)} is` : `members ${listNames(down)} are`;
  return `${subject} down, or cut off from ${view.name}${risk}`;
}

/** `spare` is the number of connected voters beyond a majority. */
function countVoters(members: readonly MemberState[]) {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const missing = voters.filter(({ isConnected }) => !isConnected);
  return { missing, spare: voters.length - missing.length - (Math.floor(voters.length / 2) + 1) };
}

function listNames(members: readonly Pick<MemberState, 'name'>[]): string {
  return members
    .map(({ name }) => name || 'a member that has never started')
    .sort()
    .join(', ');
}
