import type { Sliced } from '../../../lib/index.js';
import type * as rpc from '../../../proto/generated/etcd_rpc.js';
import { isTtlLease } from '../../mvcc/index.js';
import { expireNode } from '../../v2/index.js';
import type { ApplyContext } from './context.js';
import { revisionHeader } from './convert.js';

/** The proposer has already chosen the ID, if the client didn't, and raised the TTL to its minimum. */
export function applyLeaseGrant(
  context: ApplyContext,
  request: rpc.LeaseGrantRequest,
): rpc.LeaseGrantResponse {
  context.lessor.grant(context.txn, request.ID, request.TTL);
  return { header: revisionHeader(context.txn.revision), ID: request.ID, TTL: request.TTL, error: '' };
}

/** Deletes the lease and its keys, in sorted order and in one revision. */
export function* applyLeaseRevoke(
  context: ApplyContext,
  request: rpc.LeaseRevokeRequest,
): Sliced<rpc.LeaseRevokeResponse> {
  if (isTtlLease(request.ID)) yield* expireNode(context, request.ID);
  else yield* context.lessor.revoke(context.txn, request.ID);
  return { header: revisionHeader(context.txn.revision) };
}
