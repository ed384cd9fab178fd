// Which hosts a request to all hosts waits for.

import type { Member } from '../../proto/generated/etcd_rpc.js';
import type { Host } from '../hosts/list.js';
import type { RequestKind } from './records.js';

/**
 * Why a host doesn't count.
 * - `stopped`: its confetd has shut down cleanly.
 * - `removed`: it was removed from the cluster's members, or its records have gone while the request was open.
 * - `excluded`: the request's pattern leaves it out.
 * - `unreported`: it is a member without records.
 */
export type Uncounted = 'stopped' | 'removed' | 'excluded' | 'unreported';

/**
 * The IDs of the removed members that still have records. `members` must have been read after `hosts`, or a new member
 * would look removed. A restore or a replacement gives a member a new ID, so a host also stays a member by its name.
 */
export function removedMembers(
  hosts: readonly Host[],
  members: readonly Pick<Member, 'ID' | 'name'>[],
): readonly string[] {
  return hosts.flatMap((host) =>
    members.some((member) => isHostOf(member, host)) ? [] : (host.member ?? []),
  );
}

export function isHostOf({ ID, name }: Pick<Member, 'ID' | 'name'>, host: Host): boolean {
  return host.member === ID.toString(16) || host.name === name;
}

/** Whether a request waits for every member that has managed files, even one that was removed long ago. */
export function awaitsAllMembers(kind: RequestKind, request: object): boolean {
  return kind === 'drain' || ('strict' in request && request.strict === true);
}

/** Undefined if a listed host has to answer. A drain counts them all, because their load balancers may still run. */
export function whyUncounted(
  host: Host,
  kind: RequestKind,
  removed: readonly string[],
): Uncounted | undefined {
  if (kind === 'drain') return undefined;
  if (host.member !== undefined && removed.includes(host.member)) return 'removed';
  return host.presence === 'stopped' ? 'stopped' : undefined;
}
