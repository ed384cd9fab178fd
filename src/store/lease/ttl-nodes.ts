import { type ByteString, toByteString } from '../../lib/index.ts';
import { StoredLease } from '../../proto/generated/store.ts';
import { isV2TtlLease, leaseBytes, type RowReads } from '../mvcc/index.ts';

/** The node of the v2 API to which a TTL belongs; undefined if the lease no longer exists. */
export function ttlNodePath(leases: Pick<RowReads, 'get'>, id: bigint): ByteString | undefined {
  const row = leases.get(leaseBytes(id));
  return row === undefined ? undefined : toByteString(StoredLease.decode(row).path);
}

/** When a node expires, as shown to clients: Unix time in milliseconds. Undefined if it has no TTL. */
export function nodeExpiry(leases: Pick<RowReads, 'get'>, lease: bigint): number | undefined {
  if (!isV2TtlLease(lease)) return undefined;
  const row = leases.get(leaseBytes(lease));
  return row === undefined ? undefined : StoredLease.decode(row).expiresAtMs || undefined;
}
