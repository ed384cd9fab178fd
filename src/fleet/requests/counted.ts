// Which hosts a request to all hosts waits for.

import { type Host, missedSubtrees } from '../hosts/list.ts';
import type { RequestKind } from './records.ts';

/**
 * Why a host doesn't count.
 * - `stopped`: its confetd has shut down cleanly, and has left no service running that the request concerns.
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

/** What the caller of a request knows beyond its content. */
export interface Counting {
  /** See `removedMembers`. */
  readonly removed?: readonly string[];
  /** Whether the change that a wait is for may have a key in these subtrees. By default, a wait concerns all keys. */
  readonly hasKeyIn?: ((subtrees: readonly string[]) => boolean) | undefined;
}

/**
 * Undefined if a listed host has to answer. A drain also counts those that are stopped or removed, because their load
 * balancers may still run. So does a wait, if they have left a service running with its keys. A control counts empty
 * hosts, because a pause also holds for the files that they get later.
 * A host that got its first file while it was cut off, and was then stopped, is missed, even by a drain.
 */
export function whyUncounted(
  host: Host,
  kind: RequestKind,
  request: object,
  { removed = [], hasKeyIn = () => true }: Counting,
): Uncounted | undefined {
  const missed = missedSubtrees(host);
  if (kind === 'wait' && missed.length > 0 && hasKeyIn(missed)) return undefined;
  if (kind !== 'control' && isAbsentAndEmpty(host)) return 'empty';
  if (kind === 'drain' || (host.isRequired && awaitsAllMembers(kind, request))) return undefined;
  if (host.member !== undefined && removed.includes(host.member)) return 'removed';
  return host.presence === 'stopped' ? 'stopped' : undefined;
}
