import { RESERVED_DIRECTORY } from '../lib/index.js';

/** `hosts/NAME` holds the last report of a host. It has no lease, so it outlives the host. */
export const HOSTS_PREFIX = `${RESERVED_DIRECTORY}hosts/`;
/** `files/NAME` lists the files of a host. Separate from the report, because it is longer and rarely changes. */
export const FILES_PREFIX = `${RESERVED_DIRECTORY}files/`;
/** `alive/NAME` has a lease, and exists as long as the host's confetd runs and can reach the store. */
export const ALIVE_PREFIX = `${RESERVED_DIRECTORY}alive/`;
/** `hooks/positions/ID` holds the revision up to which a hook with `once = "cluster"` has been run. */
export const HOOK_POSITIONS_PREFIX = `${RESERVED_DIRECTORY}hooks/positions/`;
/** `hooks/locks/ID` has a lease, and names the host that is running that hook. */
export const HOOK_LOCKS_PREFIX = `${RESERVED_DIRECTORY}hooks/locks/`;

/** Appended to the error if the store denies access to these keys. */
export const PERMISSION_HINT = `this host's user needs the permission readwrite ${RESERVED_DIRECTORY} --prefix`;
