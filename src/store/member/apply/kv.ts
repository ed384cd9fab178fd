import { etcdError, type Interval, type Sliced, toByteString } from '../../../lib/index.ts';
import type * as rpc from '../../../proto/generated/etcd_rpc.ts';
import { checkKey, toRpcKeyValue } from '../../mvcc/index.ts';
import type { ApplyContext, ReadContext } from './context.ts';
import { revisionHeader, toLongRangeResponse, toRangeQuery, toRangeResponse } from './convert.ts';

/**
 * Throws if the state doesn't allow a put in a transaction. All puts are checked before the first one takes effect. If
 * both the key and the lease are missing, this reports the key, whereas a put outside a transaction reports the lease;
 * so does etcd.
 */
export function checkPut(context: ApplyContext, request: rpc.PutRequest, deleted: readonly Interval[]): void {
  const key = toByteString(request.key);
  checkKey(key);
  if (request.ignoreValue || request.ignoreLease) {
    const isDeleted = deleted.some(({ start, end }) => start <= key && key < end);
    if (isDeleted || context.txn.get(key) === undefined) throw etcdError('keyNotFound');
  }
  checkLease(context, request);
}

function checkLease(context: ApplyContext, { lease }: rpc.PutRequest): void {
  if (lease !== 0n && !context.lessor.has(lease)) throw etcdError('leaseNotFound');
}

export function applyPut(context: ApplyContext, request: rpc.PutRequest): rpc.PutResponse {
  const key = toByteString(request.key);
  checkKey(key);
  checkLease(context, request);
  const { txn } = context;
  let { value, lease } = request;
  if (request.ignoreValue || request.ignoreLease) {
    const current = txn.get(key);
    if (current === undefined) throw etcdError('keyNotFound');
    if (request.ignoreValue) value = current.value;
    if (request.ignoreLease) lease = current.lease;
  }
  const previous = txn.put(key, value, lease);
  if (previous !== undefined && previous.lease !== lease) context.lessor.endTtl(txn, previous.lease);
  return {
    header: revisionHeader(txn.revision),
    prevKv: request.prevKv && previous !== undefined ? toRpcKeyValue(previous) : undefined,
  };
}

/** Deletes a single key. */
export function applyDelete(
  { txn, lessor, isAwaited }: ApplyContext,
  request: rpc.DeleteRangeRequest,
): rpc.DeleteRangeResponse {
  const deleted = txn.delete(toByteString(request.key));
  if (deleted !== undefined) lessor.endTtl(txn, deleted.lease);
  return {
    header: revisionHeader(txn.revision),
    deleted: deleted === undefined ? 0 : 1,
    prevKvs: request.prevKv && isAwaited && deleted !== undefined ? [toRpcKeyValue(deleted)] : [],
  };
}

export function* applyDeleteRange(
  { txn, lessor, isAwaited }: ApplyContext,
  request: rpc.DeleteRangeRequest,
): Sliced<rpc.DeleteRangeResponse> {
  const prevKvs: rpc.DeleteRangeResponse['prevKvs'] = [];
  const deleted = yield* txn.deleteRange(
    toByteString(request.key),
    toByteString(request.rangeEnd),
    (previous) => {
      lessor.endTtl(txn, previous.lease);
      if (request.prevKv && isAwaited) prevKvs.push(toRpcKeyValue(previous));
    },
  );
  return { header: revisionHeader(txn.revision), deleted, prevKvs };
}

/** Reads a single key. */
export function applyGet({ txn }: ReadContext, request: rpc.RangeRequest): rpc.RangeResponse {
  return toRangeResponse(txn.rangeSingleKey(toRangeQuery(request)));
}

export function* applyRange({ txn }: ReadContext, request: rpc.RangeRequest): Sliced<rpc.RangeResponse> {
  return yield* toLongRangeResponse(yield* txn.range(toRangeQuery(request)), txn.budget);
}
