import type { ByteString, KeyRange } from '../../lib/index.js';
import type * as etcd from '../../proto/generated/etcd_kv.js';
import type { RangeResponse, ResponseHeader } from '../../proto/generated/etcd_rpc.js';
import { fromBase64, toBase64 } from './bytes.js';
import { call, type GatewayJson, toNumber } from './gateway.js';

/** A key with its current value. */
export interface KeyValue {
  readonly key: ByteString;
  readonly value: ByteString;
  /** The ID of its lease in decimal; '0' if it has none. */
  readonly lease: string;
  readonly modRevision: number;
}

export interface RangeResult {
  readonly pairs: readonly KeyValue[];
  /** Number of keys in the range. */
  readonly count: number;
  /** Whether the limit cut the result short. */
  readonly hasMore: boolean;
}

/** Reads a range from the serving member's own state (a serializable read). A `limit` of 0 means no limit. */
export async function readRange(
  range: KeyRange,
  limit = 0,
  keysOnly = false,
): Promise<RangeResult & { readonly revision: number }> {
  const request = { ...rangeRequest(range), limit, keys_only: keysOnly };
  const response = await call<RangeResponse>('/kv/range', request);
  return { ...toRangeResult(response), revision: toNumber(response.header?.revision) };
}

/** Reads several ranges with one request. */
export async function readRanges(
  ranges: readonly KeyRange[],
  countOnly = false,
): Promise<readonly RangeResult[]> {
  if (ranges.length === 0) return [];
  const success = ranges.map((range) => ({
    request_range: { ...rangeRequest(range), count_only: countOnly },
  }));
  return (await txn({ success })).ranges;
}

/** Returns those of the keys that were attached to a lease at a revision. */
export async function findLeasedKeys(
  keys: readonly ByteString[],
  revision: number,
): Promise<readonly ByteString[]> {
  const success = keys.map((key) => ({ request_range: { ...rangeRequest({ key, end: '' }), revision } }));
  const { responses = [] } = await call<{ responses: { responseRange: RangeResponse }[] }>('/kv/txn', {
    success,
  });
  return responses
    .flatMap(({ response_range }) => response_range?.kvs ?? [])
    .flatMap(({ key, lease }) => (lease === undefined ? [] : [fromBase64(key)]));
}

/** Runs a transaction. `ranges` has one result for each operation of the branch that ran; those of writes are empty. */
export async function txn(request: object): Promise<{
  readonly succeeded: boolean;
  readonly ranges: readonly RangeResult[];
  readonly revision: number;
}> {
  const {
    header,
    succeeded = false,
    responses = [],
  } = await call<{
    header: ResponseHeader;
    succeeded: boolean;
    responses: { responseRange: RangeResponse }[];
  }>('/kv/txn', request);
  const ranges = responses.map(({ response_range = {} }) => toRangeResult(response_range));
  return { succeeded, ranges, revision: toNumber(header?.revision) };
}

export function rangeRequest({ key, end }: KeyRange) {
  return { key: toBase64(key), range_end: toBase64(end), serializable: true };
}

function toRangeResult({ kvs = [], count, more = false }: GatewayJson<RangeResponse>): RangeResult {
  return { pairs: kvs.map(toKeyValue), count: toNumber(count), hasMore: more };
}

export function toKeyValue(pair: GatewayJson<etcd.KeyValue>): KeyValue {
  return {
    key: fromBase64(pair.key),
    value: fromBase64(pair.value),
    lease: pair.lease ?? '0',
    modRevision: toNumber(pair.mod_revision),
  };
}

/** A key that is set, or deleted if the value is undefined. */
export interface KeyWrite {
  readonly key: ByteString;
  readonly value: ByteString | undefined;
  /** The version of the key that the user's change is based on; undefined if the key didn't exist. */
  readonly base: Pick<KeyValue, 'modRevision'> | undefined;
}

/** etcd's CompareTarget for the revision of a key's last change. */
const MOD_REVISION = 2;

/**
 * Writes all keys atomically, provided that none has changed since its `base`. A key keeps its lease. Returns undefined
 * on success. On a conflict, writes nothing and returns the current version of each key (undefined for a missing one).
 */
export async function compareAndSwap(
  writes: readonly KeyWrite[],
): Promise<readonly (KeyValue | undefined)[] | undefined> {
  const { succeeded, ranges } = await txn({
    compare: writes.map(({ key, base }) => ({
      key: toBase64(key),
      target: MOD_REVISION,
      mod_revision: base?.modRevision ?? 0,
    })),
    success: writes.map(({ key: name, value, base }) => {
      const key = toBase64(name);
      if (value === undefined) return { request_delete_range: { key } };
      return { request_put: { key, value: toBase64(value), ignore_lease: base !== undefined } };
    }),
    failure: writes.map(({ key }) => ({ request_range: { key: toBase64(key) } })),
  });
  return succeeded ? undefined : ranges.map(({ pairs }) => pairs[0]);
}
