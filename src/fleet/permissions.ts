// What users other than hosts need of the fleet's keys. Roles are created from these lists, and checked against them.

import { lacksPermission, RESERVED_DIRECTORY } from '../lib/index.js';
import { bytesOf } from '../lib/text/index.js';
import { putOp, rangeOp } from '../proto/index.js';
import { type FleetApi, withPrefix } from './api.js';
import { HOST_LIST_PREFIXES } from './keys.js';
import { ANSWERS_PREFIX, requestPrefix } from './requests/keys.js';

/** Prefixes of keys, by the access to them. */
export interface FleetPermissions {
  readonly read: readonly string[];
  readonly readwrite: readonly string[];
}

/** For a server that has itself drained. */
export const DRAIN_PERMISSIONS: FleetPermissions = {
  read: [...HOST_LIST_PREFIXES, ANSWERS_PREFIX],
  readwrite: [requestPrefix('drain')],
};

/** For a deployment, which waits and drains, and reads the hosts' reports to explain a failure. */
export const DEPLOY_PERMISSIONS: FleetPermissions = {
  read: [RESERVED_DIRECTORY],
  readwrite: [requestPrefix('wait'), requestPrefix('drain')],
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
    ...readwrite.map((prefix) => putOp({ key: bytesOf(prefix) })),
  ];
  try {
    await api.txn({ compare: [], success: [], failure });
    return true;
  } catch (error) {
    if (lacksPermission(error)) return false;
    throw error;
  }
}
