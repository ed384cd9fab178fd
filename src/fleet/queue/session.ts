import { ConfetdError, RESERVED_DIRECTORY } from '../../lib/index.ts';
import { type Clock, type Random, withTimeout } from '../../lib/io/index.ts';
import { type FleetApi, singleKey } from '../api.ts';
import { renewUntilLost } from '../leases/lease.ts';
import type { ProcessLeases } from '../leases/process-leases.ts';
import { follow } from '../records/follow.ts';

export interface SessionDeps {
  readonly api: FleetApi;
  readonly leases: Pick<ProcessLeases, 'next' | 'unpredictable'>;
  readonly clock: Clock;
  readonly random: Random;
}

export interface SessionLease {
  readonly id: bigint;
  /** Aborts when the lease is no longer renewed. Keys that are still wanted must then be moved to the next one. */
  readonly ended: AbortSignal;
  /** Stops renewing the lease, so that a key that couldn't be deleted expires. */
  end(): void;
}

/** How long a host that has died keeps its place in a queue. */
export const SESSION_TTL_SECONDS = 15;
const RENEW_MS = 5_000;
const CLOSE_TIMEOUT_MS = 1_000;
/** Nobody writes it. It is watched only to learn that the connection has broken. */
const UNUSED_KEY = `${RESERVED_DIRECTORY}session`;

/**
 * The one lease under which a process waits in all queues, so that waiting costs no requests of its own. It is granted
 * on first use, and replaced after the connection has broken: the store may have been restored meanwhile, with entries
 * that this process has deleted, and they would block their queues for as long as their lease is renewed.
 */
export class Session {
  readonly #deps: SessionDeps;
  readonly #closing = new AbortController();
  #current: { readonly lease: SessionLease; readonly granted: Promise<void> } | undefined;

  constructor(deps: SessionDeps) {
    this.#deps = deps;
  }

  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /** Rejects if the store can't be used, or after `close`. */
  async lease(): Promise<SessionLease> {
    if (this.closed.aborted) throw new ConfetdError('unavailable', 'confetd is shutting down');
    if (this.#current?.lease.ended.aborted !== false) {
      const abort = new AbortController();
      const lease = { id: this.#deps.leases.unpredictable(), ended: abort.signal, end: () => abort.abort() };
      this.#current = { lease, granted: this.#grant(lease) };
    }
    const { lease, granted } = this.#current;
    await granted;
    return lease;
  }

  /** Leaves all queues. Slots are kept until they are released or expire. */
  async close(): Promise<void> {
    const { api, clock } = this.#deps;
    const lease = this.#current?.lease;
    this.#current = undefined;
    this.#closing.abort();
    if (lease === undefined) return;
    lease.end();
    await withTimeout(clock, CLOSE_TIMEOUT_MS, api.leaseRevoke({ ID: lease.id })).catch(() => undefined);
  }

  async #grant(lease: SessionLease): Promise<void> {
    try {
      await this.#deps.api.leaseGrant({ ID: lease.id, TTL: SESSION_TTL_SECONDS });
    } catch (error) {
      lease.end();
      throw error;
    }
    const listener = { update: () => undefined, interrupted: () => lease.end() };
    void follow(singleKey(UNUSED_KEY), listener, this.#deps, lease.ended);
    void renewUntilLost({ id: lease.id, intervalMs: RENEW_MS }, this.#deps, lease.ended).then(() =>
      lease.end(),
    );
  }
}
