import { type SliceBudget, type Sliced, toByteString } from '../../../lib/index.ts';
import type { KeyValue as RpcKeyValue } from '../../../proto/generated/etcd_kv.ts';
import * as rpc from '../../../proto/generated/etcd_rpc.ts';
import {
  type KeyValue,
  type RangeQuery,
  type RangeResult,
  type SortTarget,
  toRpcKeyValue,
} from '../../mvcc/index.ts';

/** What converting one key-value pair takes from the budget of a time slice, whose unit is one row read. */
const CONVERTED_ROWS = 0.25;

const ORDERS: Record<rpc.RangeRequest_SortOrder, RangeQuery['order']> = {
  [rpc.RangeRequest_SortOrder.None]: 'none',
  [rpc.RangeRequest_SortOrder.Ascend]: 'ascend',
  [rpc.RangeRequest_SortOrder.Descend]: 'descend',
};

const TARGETS: Record<rpc.RangeRequest_SortTarget, SortTarget> = {
  [rpc.RangeRequest_SortTarget.Key]: 'key',
  [rpc.RangeRequest_SortTarget.Version]: 'version',
  [rpc.RangeRequest_SortTarget.Create]: 'create',
  [rpc.RangeRequest_SortTarget.Mod]: 'mod',
  [rpc.RangeRequest_SortTarget.Value]: 'value',
};

/**
 * Converts a client's range request to a store query. The API has already rejected enum values that etcd doesn't know.
 */
export function toRangeQuery(request: rpc.RangeRequest): RangeQuery {
  return {
    key: toByteString(request.key),
    end: toByteString(request.rangeEnd),
    revision: request.revision,
    limit: request.limit,
    order: ORDERS[request.sortOrder] ?? 'none',
    target: TARGETS[request.sortTarget] ?? 'key',
    keysOnly: request.keysOnly,
    countOnly: request.countOnly,
    minModRevision: request.minModRevision,
    maxModRevision: request.maxModRevision,
    minCreateRevision: request.minCreateRevision,
    maxCreateRevision: request.maxCreateRevision,
  };
}

/** A header with only the revision: `ResponseHeaders` adds the member's own fields. */
export function revisionHeader(revision: number): rpc.ResponseHeader {
  return { clusterId: 0n, memberId: 0n, revision, raftTerm: 0 };
}

/** Converts stored pairs to the form that clients see. */
function* toRpcKeyValues(kvs: readonly KeyValue[], budget: SliceBudget): Sliced<RpcKeyValue[]> {
  const converted: RpcKeyValue[] = [];
  for (const kv of kvs) {
    converted.push(toRpcKeyValue(kv));
    if (budget.consume(CONVERTED_ROWS)) yield;
  }
  return converted;
}

/** Converts the store's result to the response for clients. */
export function toRangeResponse(result: RangeResult): rpc.RangeResponse {
  return rangeResponse(result, result.kvs.map(toRpcKeyValue));
}

/** Like {@link toRangeResponse}, for results that may be long. */
export function* toLongRangeResponse(result: RangeResult, budget: SliceBudget): Sliced<rpc.RangeResponse> {
  return rangeResponse(result, yield* toRpcKeyValues(result.kvs, budget));
}

function rangeResponse({ revision, more, count }: RangeResult, kvs: RpcKeyValue[]): rpc.RangeResponse {
  return { header: revisionHeader(revision), kvs, more, count };
}
