// Which hosts a request to all hosts waits for.

import type { Host } from '../hosts/list.js';
import type { RequestKind } from './records.js';

/**
 * Why a host doesn't count.
 * - `stopped`: its confetd has shut down cleanly.
 * - `removed`: it was removed from the cluster's members, or its records have gone while the request was open.
 * - `empty`: it is stopped or offline, and has nothing to apply. See {@link isAbsentAndEmpty}.
 * - `excluded`: the request's pattern leaves it out.
 * - `unreported`: it is a member without records.
 */
export type Uncounted = 'stopped' | 'removed' | 'empty' | 'excluded' | 'unreported';

/** Whether a request waits for every member that has managed files, even one that was removed long ago. */
export function awaitsAllMembers(kind: RequestKind, request: object): boolean {
  return kind === 'drain' || ('strict' in request && request.strict === true);
}

/**
 * Whether a host is stopped or offline, and is known to have no file or hook, like a member that only holds the keys. A
 * host that hasn't reported, or whose conf.d has an error, may have some.
 */
function isAbsentAndEmpty({ presence, summary, isRequired }: Host): boolean {
  if (presence === 'running' || isRequired === true || summary?.state !== 'up_to_date') return false;
  return summary.files + summary.hooks === 0 && !summary.awaitsItems;
}

/**
 * Undefined if a listed host has to answer. A drain also counts those that are stopped or removed, because their load
 * balancers may still run. A control counts empty hosts, because a pause also holds for the files that they get later.
 */
export function whyUncounted(
  host: Host,
  kind: RequestKind,
  request: object,
  removed: readonly string[],
): Uncounted | undefined {
  if (kind !== 'control' && isAbsentAndEmpty(host)) return 'empty';
  if (kind === 'drain' || (host.isRequired && awaitsAllMembers(kind, request))) return undefined;
  if (host.member !== undefined && removed.includes(host.member)) return 'removed';
  return host.presence === 'stopped' ? 'stopped' : undefined;
}
