import { type ByteString, type KeyRange, mapConcurrently } from '../../lib/index.ts';
import type {
  LeaseTimeToLiveResponse,
  RangeResponse,
  StatusResponse,
} from '../../proto/generated/etcd_rpc.ts';
import { fromBase64 } from './bytes.ts';
import { call, toNumber } from './gateway.ts';
import { rangeRequest } from './kv.ts';

export interface Lease {
  /** In hexadecimal, as confetctl prints it. */
  readonly id: string;
  readonly keys: readonly ByteString[];
  /** In seconds. */
  readonly grantedTtl: number;
  readonly remainingTtl: number;
}

export interface LeaseList {
  /** The first leases, in the order of their first keys. */
  readonly leases: readonly Lease[];
  /** The number of further leases among the keys that were searched. */
  readonly more: number;
  /** Whether there are more than MAX_SEARCHED_KEYS keys. */
  readonly isTruncated: boolean;
}

export const MAX_SEARCHED_KEYS = 10_000;
const MAX_LEASES = 50;
/** Without TLS, a browser has six connections for all tabs. */
const CONCURRENCY = 3;

/** Turns a decimal ID into hexadecimal, as confetctl prints it. */
export function formatLease(id: string): string {
  return BigInt(id).toString(16).padStart(16, '0');
}

/** Returns those of the leases that have expired or were revoked. The ID '0', for no lease, never ends. */
export async function findEndedLeases(ids: readonly string[]): Promise<ReadonlySet<string>> {
  const ended = await mapConcurrently([...new Set(ids)], CONCURRENCY, async (ID) =>
    ID !== '0' && toNumber((await call<LeaseTimeToLiveResponse>('/lease/timetolive', { ID })).TTL) < 0
      ? [ID]
      : [],
  );
  return new Set(ended.flat());
}

/**
 * Finds the leases of the keys in some ranges. It searches the keys, because etcd's own list of leases has no limit,
 * and is denied to users who may not read all leased keys.
 */
export async function fetchLeases(ranges: readonly KeyRange[]): Promise<LeaseList> {
  const keysByLease = new Map<string, Set<ByteString>>();
  let remaining = MAX_SEARCHED_KEYS;
  let isTruncated = false;
  // From 3.7 on, etcd omits the leases along with the values.
  const keysOnly = /^3\.[0-6]\./.test((await call<StatusResponse>('/maintenance/status')).version ?? '');
  for (const range of ranges) {
    // A limit of 0 would be no limit.
    const request = { ...rangeRequest(range), keys_only: keysOnly, limit: remaining + 1 };
    const { kvs = [] } = await call<RangeResponse>('/kv/range', request);
    for (const { key, lease } of kvs.slice(0, remaining))
      if (lease !== undefined)
        keysByLease.set(lease, (keysByLease.get(lease) ?? new Set()).add(fromBase64(key)));
    remaining -= kvs.length;
    isTruncated = remaining < 0;
    if (isTruncated) break;
  }
  const listed = [...keysByLease].slice(0, MAX_LEASES);
  const leases = await mapConcurrently(listed, CONCURRENCY, async ([ID, keys]) => {
    const { TTL, grantedTTL } = await call<LeaseTimeToLiveResponse>('/lease/timetolive', { ID });
    return {
      id: formatLease(ID),
      keys: [...keys],
      grantedTtl: toNumber(grantedTTL),
      remainingTtl: toNumber(TTL),
    };
  });
  // A lease that has ended meanwhile has no granted TTL.
  return {
    leases: leases.filter(({ grantedTtl }) => grantedTtl > 0),
    more: keysByLease.size - listed.length,
    isTruncated,
  };
}
