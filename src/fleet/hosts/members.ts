// Which hosts are members, and what confetctl and the page learn from a member's connections, which show a crash sooner
// than the hosts' leases do.

import type { MemberState } from '../../proto/generated/cluster_view.ts';
import type { Member } from '../../proto/generated/etcd_rpc.ts';
import { type ClusterView, describeDown, downMembers } from '../../proto/index.ts';
import type { Host } from './list.ts';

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

/** The host of a member that is down is offline, even if its lease has yet to expire. */
export function withPresence(host: Host, down: readonly MemberState[]): Host {
  const isDown = host.presence === 'running' && down.some(({ ID }) => ID.toString(16) === host.member);
  return isDown ? { ...host, presence: 'offline' } : host;
}

/** Undefined if no member is down. A member is also named by its host, if that is among `hosts` with another name. */
export function describeDownMembers(view: ClusterView, hosts: readonly Host[]): string | undefined {
  const down = downMembers(view).map((member) => {
    const { name } = hosts.find((host) => isHostOf(member, host)) ?? member;
    return name === member.name ? name : `${member.name} (${name})`;
  });
  return down.length === 0 ? undefined : describeDown(view, down);
}
