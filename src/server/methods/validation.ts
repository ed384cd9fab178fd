/**
 * Checks that need no state and run before a request has any effect, with etcd's error texts in etcd's order. All fail
 * with invalid_argument unless documented otherwise.
 */
import { ConfetdError, etcdError, toByteString } from '../../lib/index.ts';
import {
  DeleteRangeRequest,
  type LeaseGrantRequest,
  PutRequest,
  type RangeRequest,
  type RequestOp,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  TxnRequest,
} from '../../proto/generated/etcd_rpc.ts';
import type { ChangesRequest } from '../../proto/generated/history.ts';
import { enumName } from '../../proto/index.ts';
import { checkKey, MAX_ENCODED_KEY_BYTES } from '../../store/mvcc/index.ts';
import type { ApiLimits } from './limits.ts';
import { MAX_TXN_DEPTH, nestedTooDeeply } from './nesting.ts';
import { checkWriteConflicts } from './txn-conflicts.ts';

type RequestLimits = Pick<ApiLimits, 'maxTxnOps' | 'maxRequestBytes'>;

/** etcd's limit in seconds, about 285 years. */
const MAX_LEASE_TTL_S = 9_000_000_000;

/**
 * Upper bound for the tags, lengths and numbers of one put, delete, range or compare, in addition to its keys and
 * values.
 */
const OP_OVERHEAD_BYTES = 128;

/**
 * Limit for the operations of a transaction including nested ones, as a multiple of max-txn-ops. etcd has no such
 * limit, but a request of 2 MiB could otherwise contain a quarter of a million nested operations.
 */
const NESTED_OPS_FACTOR = 64;

export function checkRange(request: RangeRequest): void {
  if (request.key.length === 0) throw etcdError('emptyKey');
  // Enum fields can contain any number on the wire.
  if (
    enumName(SortOrder, request.sortOrder) === undefined ||
    enumName(SortTarget, request.sortTarget) === undefined
  ) {
    throw etcdError('invalidSortOption');
  }
}

export function checkChanges({ key, revision, since, limit, next }: ChangesRequest): void {
  if (key.length === 0) throw etcdError('emptyKey');
  if ([revision, since, limit, next?.revision ?? 0, next?.sub ?? 0].some((value) => value < 0))
    throw new ConfetdError(
      'invalid_argument',
      'confetd: revision, since, limit and next must not be negative',
    );
}

/** Throws `unimplemented` for a request that can't be served in key order; clients then fall back to Range. */
export function checkRangeStream(request: RangeRequest): void {
  checkRange(request);
  const { sortOrder, sortTarget } = request;
  // A target without an order means the ascending one.
  if (sortTarget !== SortTarget.Key || sortOrder === SortOrder.Descend)
    throw new ConfetdError('unimplemented', 'RangeStream does not support custom sort orders');
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  if (minModRevision !== 0 || maxModRevision !== 0 || minCreateRevision !== 0 || maxCreateRevision !== 0)
    throw new ConfetdError('unimplemented', 'RangeStream does not support revision filters');
}

export function checkPut(request: PutRequest, { maxRequestBytes }: RequestLimits): void {
  checkPutOp(request);
  // The exact size is computed only near the limit: encoding every request a second time would cost more than handling
  // it.
  if (request.key.length + request.value.length + OP_OVERHEAD_BYTES <= maxRequestBytes) return;
  checkSize(maxRequestBytes, PutRequest.encode(request).finish());
}

export function checkDeleteRange(request: DeleteRangeRequest, { maxRequestBytes }: RequestLimits): void {
  checkDeleteOp(request);
  if (request.key.length + request.rangeEnd.length + OP_OVERHEAD_BYTES <= maxRequestBytes) return;
  checkSize(maxRequestBytes, DeleteRangeRequest.encode(request).finish());
}

/**
 * Checks the number of operations, the keys, the rules of each operation, conflicting writes and the size, in this
 * order.
 */
export function checkTxn(request: TxnRequest, { maxTxnOps, maxRequestBytes }: RequestLimits): void {
  checkTree(request, maxTxnOps, { remaining: maxTxnOps * NESTED_OPS_FACTOR }, 1);
  checkWriteConflicts(request.success);
  checkWriteConflicts(request.failure);
  if (maxEncodedBytes(request) > maxRequestBytes)
    checkSize(maxRequestBytes, TxnRequest.encode(request).finish());
}

/** Throws out_of_range. */
export function checkLeaseGrant(request: LeaseGrantRequest): void {
  if (request.TTL > MAX_LEASE_TTL_S) throw etcdError('leaseTtlTooLarge');
}

function checkPutOp(request: PutRequest): void {
  if (request.key.length === 0) throw etcdError('emptyKey');
  if (request.ignoreValue && request.value.length !== 0) throw etcdError('valueProvided');
  if (request.ignoreLease && request.lease !== 0n) throw etcdError('leaseProvided');
  // The store limits a key's cost: its length plus its number of zero bytes, so at most twice its length.
  if (request.key.length * 2 > MAX_ENCODED_KEY_BYTES) checkKey(toByteString(request.key));
}

function checkDeleteOp(request: DeleteRangeRequest): void {
  if (request.key.length === 0) throw etcdError('emptyKey');
}

function checkTree(txn: TxnRequest, maxOps: number, budget: { remaining: number }, depth: number): void {
  if (depth > MAX_TXN_DEPTH) throw nestedTooDeeply();
  const ops = Math.max(txn.compare.length, txn.success.length, txn.failure.length);
  if (ops > maxOps) throw etcdError('tooManyOps');
  budget.remaining -= txn.compare.length + txn.success.length + txn.failure.length;
  if (budget.remaining < 0) throw etcdError('tooManyOps');
  for (const compare of txn.compare) if (compare.key.length === 0) throw etcdError('emptyKey');
  // The operations of this level reduce the budget of the nested levels.
  for (const op of txn.success) checkOp(op, maxOps - ops, budget, depth);
  for (const op of txn.failure) checkOp(op, maxOps - ops, budget, depth);
}

function checkOp({ request }: RequestOp, maxOps: number, budget: { remaining: number }, depth: number): void {
  switch (request?.$case) {
    case 'requestRange':
      checkRange(request.value);
      break;
    case 'requestPut':
      checkPutOp(request.value);
      break;
    case 'requestDeleteRange':
      checkDeleteOp(request.value);
      break;
    case 'requestTxn':
      checkTree(request.value, maxOps, budget, depth + 1);
      break;
    case undefined:
      throw etcdError('keyNotFound');
  }
}

/** An upper bound of the encoded size, computed without encoding. */
function maxEncodedBytes(txn: TxnRequest): number {
  let bytes = OP_OVERHEAD_BYTES;
  for (const compare of txn.compare) {
    const value = compare.targetUnion?.$case === 'value' ? compare.targetUnion.value.length : 0;
    bytes += compare.key.length + compare.rangeEnd.length + value + OP_OVERHEAD_BYTES;
  }
  for (const ops of [txn.success, txn.failure]) {
    for (const { request } of ops) {
      bytes += OP_OVERHEAD_BYTES;
      if (request === undefined) continue;
      if (request.$case === 'requestTxn') bytes += maxEncodedBytes(request.value);
      else if (request.$case === 'requestPut') bytes += request.value.key.length + request.value.value.length;
      else bytes += request.value.key.length + request.value.rangeEnd.length;
    }
  }
  return bytes;
}

function checkSize(maxBytes: number, encoded: Uint8Array): void {
  if (encoded.length > maxBytes) throw etcdError('requestTooLarge');
}
