import { type ByteString, changeMessageHeaders, type KeyRange } from '../../lib/index.ts';
import type * as etcd from '../../proto/generated/etcd_kv.ts';
import type { RangeResponse, ResponseHeader } from '../../proto/generated/etcd_rpc.ts';
import { fromBase64, toBase64 } from './bytes.ts';
import { call, type GatewayJson, toNumber } from './gateway.ts';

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

/** Reads keys as they were at a revision; 0 means the current one. The result has undefined for a missing key. */
export async function readVersions(
  keys: readonly ByteString[],
  revision: number,
): Promise<readonly (KeyValue | undefined)[]> {
  const success = keys.map((key) => ({ request_range: { ...rangeRequest({ key, end: '' }), revision } }));
  return (await txn({ success })).ranges.map(({ pairs }) => pairs[0]);
}

/** Runs a transaction. `ranges` has one result for each operation of the branch that ran; those of writes are empty. */
export async function txn(request: object, message = '') {
  const {
    header,
    succeeded = false,
    responses = [],
  } = await call<{
    header: ResponseHeader;
    succeeded: boolean;
    responses: { responseRange: RangeResponse }[];
  }>('/kv/txn', request, undefined, changeMessageHeaders(message));
  const ranges = responses.map(({ response_range = {} }) => toRangeResult(response_range));
  return {
    succeeded,
    ranges,
    revision: toNumber(header?.revision),
    isMessageKept: header?.message_kept === true,
  };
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
  /** The lease to attach the key to; '0' for none. Undefined keeps the key's lease. */
  readonly lease?: string | undefined;
  /** The version of the key that the user's change is based on; undefined if the key didn't exist. */
  readonly base: { readonly modRevision: number; readonly lease?: string } | undefined;
}

/** etcd's CompareTarget for the revision of a key's last change. */
const MOD_REVISION = 2;

interface SwapResult {
  /** Undefined on success. After a conflict, the current version of each key, or undefined for a missing one. */
  readonly current: readonly (KeyValue | undefined)[] | undefined;
  readonly isMessageKept: boolean;
}

/** Writes all keys atomically, provided that none has changed since its `base`. `message` says why. */
export async function compareAndSwap(writes: readonly KeyWrite[], message = ''): Promise<SwapResult> {
  const { succeeded, ranges, isMessageKept } = await txn(
    {
      compare: writes.map(({ key, base }) => ({
        key: toBase64(key),
        target: MOD_REVISION,
        mod_revision: base?.modRevision ?? 0,
      })),
      success: writes.map(({ key: name, value, base, lease = base?.lease }) => {
        const key = toBase64(name);
        if (value === undefined) return { request_delete_range: { key } };
        // Keeping a lease needs no permission for its other keys, but naming it does.
        const attachment = base !== undefined && lease === base.lease ? { ignore_lease: true } : { lease };
        return { request_put: { key, value: toBase64(value), ...attachment } };
      }),
      failure: writes.map(({ key }) => ({ request_range: { key: toBase64(key) } })),
    },
    message,
  );
  return { current: succeeded ? undefined : ranges.map(({ pairs }) => pairs[0]), isMessageKept };
}
