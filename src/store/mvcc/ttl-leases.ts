/** Revisions are stored in six bytes. */
const REVISION_BITS = 48n;
const MIN_TTL_LEASE = -(1n << 63n);
const MAX_TTL_LEASE = MIN_TTL_LEASE + (1n << REVISION_BITS) - 1n;

/**
 * The ID of the lease behind a TTL that was set through etcd's v2 API at this revision. The IDs of these leases are
 * derived from revisions because apply can't draw random ones. They are the lowest 64-bit integers; members generate
 * positive IDs only.
 */
export function ttlLease(revision: number): bigint {
  return MIN_TTL_LEASE + BigInt(revision);
}

export function isV2TtlLease(id: bigint): boolean {
  return id <= MAX_TTL_LEASE;
}

/** A key's lease as v3 clients see it: a TTL of the v2 API isn't a lease to them. */
export function clientLease(id: bigint): bigint {
  return isV2TtlLease(id) ? 0n : id;
}
