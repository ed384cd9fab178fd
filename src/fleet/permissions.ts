// What users other than hosts need of the fleet's keys. Roles are created from these lists, and checked against them.

import { RESERVED_DIRECTORY } from '../lib/index.ts';
import { rangeOp } from '../proto/index.ts';
import { type FleetApi, isPermitted, withPrefix } from './api.ts';
import { HOST_LIST_PREFIXES, listSyncKey } from './keys.ts';
import { privateKey } from './records/private-texts.ts';
import { put } from './records/single-key.ts';
import { ANSWERS_PREFIX, requestPrefix, scopeOfPath, scopePrefix } from './requests/keys.ts';

/** Prefixes of keys, by the access to them. */
export interface FleetPermissions {
  readonly read: readonly string[];
  readonly readwrite: readonly string[];
}

/** What a user has to read in order to ask the hosts, besides the request. */
export const ASKING_READS: readonly string[] = [...HOST_LIST_PREFIXES, ANSWERS_PREFIX];

/** For a server that registers itself at or below the path, and has itself drained. */
export function registerPermissions(path: string): FleetPermissions {
  return { read: ASKING_READS, readwrite: [scopePrefix('drain', scopeOfPath(path))] };
}

/** For a deployment of the path, which waits, drains, syncs lists, and reads the hosts' reports to explain a failure. */
export function deployPermissions(path: string): FleetPermissions {
  const scope = scopeOfPath(path);
  return {
    read: [RESERVED_DIRECTORY],
    readwrite: [
      listSyncKey(path),
      privateKey(listSyncKey(path)),
      scopePrefix('wait', scope),
      scopePrefix('drain', scope),
    ],
  };
}

/** The prefixes that earlier releases let such a role read and write. They include the requests of all other roles. */
export const OBSOLETE_PREFIXES: Readonly<Record<'deploy' | 'register', readonly string[]>> = {
  deploy: [requestPrefix('wait'), requestPrefix('drain')],
  register: [requestPrefix('drain')],
};

/**
 * Asks the store whether the user has these permissions. Nothing is read or written: the store also authorizes the branch
 * of a transaction that doesn't run.
 */
export async function hasPermissions(
  api: Pick<FleetApi, 'txn'>,
  { read, readwrite }: FleetPermissions,
): Promise<boolean> {
  const failure = [
    ...[...read, ...readwrite].map((prefix) => rangeOp(withPrefix(prefix))),
    ...readwrite.map((prefix) => put({ key: prefix, value: '' })),
  ];
  return await isPermitted(api.txn({ compare: [], success: [], failure }));
}
