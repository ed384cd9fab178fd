import { codeOf } from '../../lib/index.ts';
import { type Clock, sleep } from '../../lib/io/index.ts';
import type { FleetApi } from '../api.ts';
import type { ProcessLeases } from './process-leases.ts';

/**
 * Renews a lease once. Returns its TTL in seconds, or `lost` if the lease has expired or was revoked, and its keys with
 * it. A rejection says nothing about the lease, which may well outlast an outage of the store.
 */
export async function renewLease(
  api: Pick<FleetApi, 'leaseKeepAlive'>,
  id: bigint,
): Promise<number | 'lost'> {
  const ttl = await api.leaseKeepAlive(id);
  return ttl > 0 ? ttl : 'lost';
}

interface Renewals {
  readonly id: bigint;
  readonly intervalMs: number;
  /** Gets the monotonic time at which a successful renewal was requested: the lease lasts at least its TTL from then. */
  readonly onRenewed?: (requestedAtMs: number) => void;
}

/** Renews a lease after each interval, also during an outage. Resolves when the lease is lost or the signal has aborted. */
export async function renewUntilLost(
  { id, intervalMs, onRenewed }: Renewals,
  { api, clock }: { readonly api: Pick<FleetApi, 'leaseKeepAlive'>; readonly clock: Clock },
  signal: AbortSignal,
): Promise<void> {
  for (await sleep(clock, intervalMs, signal); !signal.aborted; await sleep(clock, intervalMs, signal)) {
    const requestedAtMs = clock.monotonicMs();
    const result = await renewLease(api, id).catch(() => 'failed' as const);
    if (result === 'lost' || signal.aborted) return;
    if (result !== 'failed') onRenewed?.(requestedAtMs);
  }
}

interface LeaseDeps {
  readonly api: Pick<FleetApi, 'leaseGrant' | 'leaseKeepAlive' | 'leaseRevoke'>;
  readonly leases: Pick<ProcessLeases, 'next' | 'unpredictable'>;
}

/** Grants a lease, and returns its ID. */
type Grant = (ttlSeconds: number, deps: LeaseDeps) => Promise<bigint>;

/** Grants a lease whose holder no other process has to know. */
export const grantAnonymous: Grant = async (ttlSeconds, { api, leases }) => {
  const id = leases.unpredictable();
  await api.leaseGrant({ ID: id, TTL: ttlSeconds });
  return id;
};

/** Grants a lease whose ID names this process. Every user can predict and take such IDs; the lease is then anonymous. */
export const grantNamed: Grant = async (ttlSeconds, deps) => {
  const id = deps.leases.next();
  try {
    await deps.api.leaseGrant({ ID: id, TTL: ttlSeconds });
    return id;
  } catch (error) {
    if (codeOf(error) !== 'failed_precondition') throw error;
    return await grantAnonymous(ttlSeconds, deps);
  }
};

/** A lease that is granted when a key needs it, and again, with a new ID, after it has been lost. */
export class OnDemandLease {
  readonly #ttlSeconds: number;
  readonly #deps: LeaseDeps;
  readonly #grant: Grant;
  #id: bigint | undefined;

  constructor(ttlSeconds: number, deps: LeaseDeps, grant = grantNamed) {
    this.#grant = grant;
    this.#ttlSeconds = ttlSeconds;
    this.#deps = deps;
  }

  /** Undefined before the grant, and after a loss has been noticed. */
  get id(): bigint | undefined {
    return this.#id;
  }

  /** Returns the ID, after granting a lease if there is none. */
  async acquire(): Promise<bigint> {
    this.#id ??= await this.#grant(this.#ttlSeconds, this.#deps);
    return this.#id;
  }

  /** Renews the lease, if there is one. Returns whether there still is. */
  async renew(): Promise<boolean> {
    if (this.#id !== undefined && (await renewLease(this.#deps.api, this.#id)) === 'lost') this.forget();
    return this.#id !== undefined;
  }

  /** Returns the ID of a lease that has just been renewed or granted. */
  async renewOrAcquire(): Promise<bigint> {
    await this.renew();
    return await this.acquire();
  }

  /**
   * Deletes the lease's keys, and returns the revision; 0 without a lease. The ID is kept, so that a write that is still
   * under way fails instead of getting a new lease.
   * @throws `not_found` if the lease has been lost.
   */
  async revoke(): Promise<number> {
    if (this.#id === undefined) return 0;
    return (await this.#deps.api.leaseRevoke({ ID: this.#id })).header?.revision ?? 0;
  }

  /** Stops using the lease, without telling the store. */
  forget(): void {
    this.#id = undefined;
  }
}
