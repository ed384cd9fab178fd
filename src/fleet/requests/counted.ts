// Which hosts a request to all hosts waits for.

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
