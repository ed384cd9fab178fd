import { createHash } from 'node:crypto';
import { codeOf, messageOf } from '../../lib/index.ts';
import type { FleetApi } from '../api.ts';
import { listSyncKey } from '../keys.ts';
import { renewLease } from '../leases/lease.ts';

/** Enough for the seconds of a day. */
const TTL_BITS = 17n;

export interface KeyLease {
  /** The lease that the list sync's keys get; 0 for none. */
  readonly lease: bigint;
  /** Whether the list sync may change and delete the keys that have this lease. */
  readonly owns: (lease: bigint) => boolean;
  /** Renews the lease, or creates it. Returns whether it is new, and therefore has no keys. */
  renew(): Promise<boolean>;
}

function hashOf(prefix: string): bigint {
  return createHash('sha256').update(listSyncKey(prefix)).digest().readBigUInt64BE() >> (TTL_BITS + 1n);
}

/** Returns {@link KeyLease.owns} for the list syncs of a prefix, whatever their --ttl is. */
export function isListSyncLease(prefix: string): KeyLease['owns'] {
  const hash = hashOf(prefix);
  return (lease) => lease === 0n || lease >> TTL_BITS === hash;
}

/**
 * The lease of a list sync's keys; none if `ttlMs` is 0. Its ID consists of a hash of the prefix and the TTL. A restarted
 * list sync thus renews the same lease without writing a key, and recognizes its keys even if --ttl has changed.
 * Leases have no owner, so another user can create this one first, or attach a key to it.
 * Such a lease can have a longer TTL, and such a key can prevent its renewal. The list sync warns of both.
 */
export function keyLease(
  api: FleetApi,
  prefix: string,
  ttlMs: number,
  warn: (text: string) => void,
): KeyLease {
  const ttl = Math.ceil(ttlMs / 1_000);
  const lease = ttl === 0 ? 0n : (hashOf(prefix) << TTL_BITS) | BigInt(ttl);
  const id = lease.toString(16);
  let knownTtl = ttl;
  const checkTtl = (actual: number): void => {
    if (actual > knownTtl)
      warn(
        `warning: the keys would outlast this list sync by ${actual} s instead of ${ttl} s. Unless that is the store's minimum, somebody else has created their lease: \`confetctl lease revoke ${id}\` deletes them, and the list sync writes them again`,
      );
    knownTtl = actual;
  };
  const explainDenial = (error: unknown): never => {
    if (codeOf(error) !== 'permission_denied') throw error;
    throw new Error(
      `${messageOf(error)}: the lease of the keys can't be renewed, because it has a key that this user may not write. An administrator can list them with \`confetctl lease timetolive --keys ${id}\`, and either delete that key or grant the permission`,
    );
  };
  return {
    lease,
    owns: isListSyncLease(prefix),
    async renew() {
      if (lease === 0n) return false;
      const result = await renewLease(api, lease).catch(explainDenial);
      if (result === 'lost') knownTtl = (await api.leaseGrant({ ID: lease, TTL: ttl })).TTL;
      else checkTtl(result);
      return result === 'lost';
    },
  };
}
