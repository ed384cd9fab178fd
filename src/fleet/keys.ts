import { RESERVED_DIRECTORY } from '../lib/index.ts';

/** `hosts/NAME` holds the summary of a host. It has the lease of `--report-ttl`, so it outlives the host's confetd. */
export const HOSTS_PREFIX = `${RESERVED_DIRECTORY}hosts/`;
/** `details/NAME` explains its problems and warnings, and has the same lease. */
export const DETAILS_PREFIX = `${RESERVED_DIRECTORY}details/`;
/** `resources/NAME` says what its conf.d declares, and has the same lease. */
export const RESOURCES_PREFIX = `${RESERVED_DIRECTORY}resources/`;
/** `members/NAME` holds the ID of a member that has managed files. The key has no lease: only `forget` deletes it. */
export const MEMBERS_PREFIX = `${RESERVED_DIRECTORY}members/`;
/** `stopped/NAME` holds the last summary of a member that has left a service running. It has no lease either. */
export const STOPPED_PREFIX = `${RESERVED_DIRECTORY}stopped/`;
/** `alive/NAME` has a lease, and exists as long as the host's confetd runs and can reach the store. */
export const ALIVE_PREFIX = `${RESERVED_DIRECTORY}alive/`;
/** Begins the value of an `alive` key. That of confetd 0.2 has only digits, and so sorts before this. */
export const CLAIM_ID_PREFIX = 'p';
/** The records that `listHosts` takes. */
export const HOST_LIST_PREFIXES = [ALIVE_PREFIX, HOSTS_PREFIX, MEMBERS_PREFIX];
/** `hooks/positions/ID` holds the revision up to which a hook with `once = "cluster"` has been run. */
export const HOOK_POSITIONS_PREFIX = `${RESERVED_DIRECTORY}hooks/positions/`;
/** `hooks/attempts/ID` counts the runs of one change, if that hook has `attempts`. */
export const HOOK_ATTEMPTS_PREFIX = `${RESERVED_DIRECTORY}hooks/attempts/`;
/** `hooks/locks/ID/` is the queue for running that hook. Its one slot names the host that is doing so. */
export const HOOK_LOCKS_PREFIX = `${RESERVED_DIRECTORY}hooks/locks/`;
/** `hooks/awaited/ID` names the hosts whose files such a hook waits for. It has the lease of the lock. */
export const HOOK_AWAITED_PREFIX = `${RESERVED_DIRECTORY}hooks/awaited/`;
/** `turns/ID` names the services of a checked change that has its turn, or waits for it. It has a lease. */
export const TURNS_PREFIX = `${RESERVED_DIRECTORY}turns/`;
/**
 * `followers/PREFIX/` is the claim of the `confetctl apply` that keeps the keys of that prefix equal to a source. The keys
 * that don't end with a slash are those of list-syncs/records.ts.
 */
export const LIST_SYNCS_PREFIX = `${RESERVED_DIRECTORY}followers/`;

/** The key ends with a slash, so it is a prefix of the keys for all paths below this one, and of no others. */
export function listSyncKey(path: string): string {
  return `${LIST_SYNCS_PREFIX}${path.replace(/^\//, '')}`.replace(/\/?$/, '/');
}

/** The keys of all records of a host. */
export function hostKeys(name: string): readonly string[] {
  return [ALIVE_PREFIX, HOSTS_PREFIX, DETAILS_PREFIX, RESOURCES_PREFIX, MEMBERS_PREFIX, STOPPED_PREFIX].map(
    (prefix) => prefix + name,
  );
}

/** Appended to the error if the store denies access to these keys. */
export const PERMISSION_HINT = `this host's user needs the permission readwrite ${RESERVED_DIRECTORY} --prefix`;
