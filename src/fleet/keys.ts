import { RESERVED_DIRECTORY } from '../lib/index.js';

/** `hosts/NAME` has the last report of a host, and outlives it. */
export const HOSTS_PREFIX = `${RESERVED_DIRECTORY}hosts/`;
/** `files/NAME` lists the files of a host. Separate from the report, because it is longer and rarely changes. */
export const FILES_PREFIX = `${RESERVED_DIRECTORY}files/`;
/** `alive/NAME` exists as long as the host's confetd runs and reaches the store: it has a lease. */
export const ALIVE_PREFIX = `${RESERVED_DIRECTORY}alive/`;

/** What to do if the store refuses these keys. */
export const NEEDED_PERMISSION = `this host's user needs the permission readwrite ${RESERVED_DIRECTORY} --prefix`;
