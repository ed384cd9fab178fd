// Whom `status`, `why` and `wait` ask: one daemon for its own files, and the store for the other hosts.

import { flag } from '../../lib/flags/index.js';
import type { Invocation } from './command.js';
import { GLOBAL_FLAGS } from './globals.js';
import { hostAt } from './hosts/endpoint.js';

export const LOCAL_FLAG = flag.boolean('only the daemon that is asked, and no other host');

/** At least one of `daemon` and `store` is defined. Each is the command's invocation, with the settings that lead there. */
export interface Scope {
  /** Undefined if no daemon shows its files to this caller, as when the endpoint is an etcd server. */
  readonly daemon: Invocation | undefined;
  /** Undefined if only the daemon is concerned: with --local, or because it is the only host. The store may be down. */
  readonly store: Invocation | undefined;
}

/**
 * Needs no quorum. Warns if confetctl has fallen back to a port of a foreign account, and fails then if `strict` is set.
 * With `local`, fails if there is no daemon.
 */
export async function findScope(
  invocation: Invocation,
  { local }: { readonly local: boolean; readonly strict?: boolean },
): Promise<Scope> {
  if (local) return { daemon: invocation, store: undefined };
  const host = await hostAt(await invocation.client());
  const store = invocation.endpointsGiven
    ? invocation
    : invocation.at({ endpoints: GLOBAL_FLAGS.endpoints.default });
  return { daemon: host && invocation, store: host?.isOnly === true ? undefined : store };
}
