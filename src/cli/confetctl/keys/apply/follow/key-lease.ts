import { createHash } from 'node:crypto';
import type { Client } from '../../../../../client/index.js';
import { followerKey, remoteKeys } from '../../../../../fleet/index.js';
import type { KeyOwner } from '../plan.js';

/** Enough for the seconds of a day. */
const TTL_BITS = 17n;

export interface KeyLease extends KeyOwner {
  /** Renews the lease, or creates it. Returns whether it is new, and therefore has no keys. */
  renew(): Promise<boolean>;
}

/**
 * The lease of a follower's keys; none if `ttlMs` is 0. Its ID consists of a hash of the prefix and the TTL. A restarted
 * follower thus renews the same lease without writing a key, and recognizes its keys even if --ttl has changed.
 */
export function keyLease(client: Client, prefix: string, ttlMs: number): KeyLease {
  const ttl = Math.ceil(ttlMs / 1_000);
  const hash = createHash('sha256').update(followerKey(prefix)).digest().readBigUInt64BE() >> (TTL_BITS + 1n);
  const lease = ttl === 0 ? 0n : (hash << TTL_BITS) | BigInt(ttl);
  return {
    lease,
    owns: (other) => other === 0n || other >> TTL_BITS === hash,
    async renew() {
      if (lease === 0n || (await remoteKeys(client).leaseKeepAlive(lease)) > 0) return false;
      await client.leaseGrant({ ID: lease, TTL: ttl });
      return true;
    },
  };
}
