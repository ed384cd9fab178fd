import type { Clock } from '../../../src/lib/io/clock.ts';
import { isV2TtlLease } from '../../../src/store/mvcc/ttl-leases.ts';
import { HEARTBEAT_MS } from '../machine.ts';
import type { Model } from './model.ts';
import type { Violations } from './violations.ts';

/** The fastest rate of any member's clock. */
export const MAX_RATE = 1.02;
/** This much of a stall may count against a lease, because the leader can't distinguish it from a late timer. */
const UNDETECTABLE_STALL_MS = 4 * HEARTBEAT_MS;
/** A lone member doesn't tick while it is idle, so this fraction of a lease's TTL may count in addition. */
const IDLE_FRACTION = 0.1;

interface Lease {
  readonly ttlSeconds: number;
  /** The lease must not expire before this time on the simulator's clock. */
  guaranteedUntilMs: number;
  /** Like `guaranteedUntilMs`, but extended by the stalls of the whole cluster. */
  withStallsUntilMs: number;
  /** A client has requested its revocation. */
  revokeRequested: boolean;
  revokedMs: number | undefined;
}

/**
 * Checks that leases expire in time, and not before. Each acknowledged grant or keep-alive guarantees the whole TTL from
 * the moment of the request, even by the fastest clock. When a lease is revoked, its keys must be deleted with it.
 */
export class LeaseCheck {
  readonly #clock: Clock;
  readonly #violations: Violations;
  readonly #model: Model;
  readonly #leases = new Map<bigint, Lease>();
  /** Revoked leases, by the index of the entry. */
  readonly #revocations = new Map<number, bigint>();
  readonly #revokedAtMs = new Map<bigint, number>();

  constructor(clock: Clock, violations: Violations, model: Model) {
    this.#clock = clock;
    this.#violations = violations;
    this.#model = model;
  }

  /** Called when a grant has been acknowledged; it was requested at `requestedMs`. */
  granted(id: bigint, ttlSeconds: number, requestedMs: number): void {
    this.#leases.set(id, {
      ttlSeconds,
      guaranteedUntilMs: requestedMs + (ttlSeconds * 1_000) / MAX_RATE,
      withStallsUntilMs: 0,
      revokeRequested: false,
      revokedMs: this.#revokedAtMs.get(id),
    });
    this.#checkNotEarly(id);
  }

  /** Called when a keep-alive has returned a TTL; 0 means that there is no such lease. */
  renewed(id: bigint, ttlSeconds: number, requestedMs: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    if (ttlSeconds === 0) {
      if (lease.revokedMs === undefined && this.#clock.monotonicMs() < lease.guaranteedUntilMs)
        this.#violations.add(
          'a lease never expires early',
          `${describeLease(id)} is unknown to a member before its TTL has elapsed`,
        );
      return;
    }
    const until = requestedMs + (ttlSeconds * 1_000) / MAX_RATE;
    lease.guaranteedUntilMs = Math.max(lease.guaranteedUntilMs, until);
    this.#checkNotEarly(id);
  }

  /** Called when a member has reported the remaining time; a negative one means that there is no such lease. */
  timeToLive(id: bigint, ttlSeconds: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined || ttlSeconds >= 0 || lease.revokedMs !== undefined) return;
    if (this.#clock.monotonicMs() < lease.guaranteedUntilMs)
      this.#violations.add(
        'a lease never expires early',
        `${describeLease(id)} is unknown to a member before its TTL has elapsed`,
      );
  }

  /** Called at the start of a stall of `ms`, during which no member can renew leases. */
  stalled(ms: number, members: number): void {
    for (const lease of this.#leases.values()) {
      const untilMs = Math.max(lease.guaranteedUntilMs, lease.withStallsUntilMs);
      const undetectableMs =
        UNDETECTABLE_STALL_MS + (members === 1 ? IDLE_FRACTION * lease.ttlSeconds * 1_000 : 0);
      if (lease.revokedMs === undefined && untilMs > this.#clock.monotonicMs() + undetectableMs)
        lease.withStallsUntilMs = untilMs + Math.max(0, ms - undetectableMs);
    }
  }

  /** Called before a client requests the revocation. */
  revokeRequested(id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease !== undefined) lease.revokeRequested = true;
  }

  /** Called when the entry that revokes the lease is committed. */
  revoked(id: bigint, index: number): void {
    this.#revocations.set(index, id);
    // Only the first revocation counts; a second one finds no lease.
    if (this.#revokedAtMs.has(id)) return;
    const now = this.#clock.monotonicMs();
    this.#revokedAtMs.set(id, now);
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.revokedMs = now;
    this.#checkNotEarly(id);
  }

  #checkNotEarly(id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease?.revokedMs === undefined || lease.revokeRequested) return;
    for (const [invariant, untilMs] of [
      ['a lease never expires early', lease.guaranteedUntilMs],
      ['a stall does not count against leases', lease.withStallsUntilMs],
    ] as const) {
      if (lease.revokedMs >= untilMs) continue;
      const early = (untilMs - lease.revokedMs).toFixed(0);
      this.#violations.add(
        invariant,
        `${describeLease(id)} of ${lease.ttlSeconds} s expired ${early} ms too early`,
      );
    }
  }

  /** Called when the entry at `index` has created a revision, for the first time on any member. */
  revised(index: number, revision: number): void {
    const id = this.#revocations.get(index);
    if (id === undefined) return;
    const deleted = new Set(this.#model.events(revision).map(({ key }) => key));
    for (const { key, lease } of this.#model.range('\0', '\0', revision - 1)) {
      // The expiry of a v2 directory deletes its contents as well.
      if (lease === id ? !deleted.has(key) : deleted.has(key) && !isV2TtlLease(id))
        this.#violations.add(
          'the keys of a lease are deleted with it',
          `${describeLease(id)} ended at ${revision}: ${key} was not deleted`,
        );
    }
  }

  /** At the end of a run, every lease that hasn't been renewed for `ms` must be gone. */
  checkExpired(ms: number): void {
    const now = this.#clock.monotonicMs();
    for (const [id, { revokedMs, guaranteedUntilMs }] of this.#leases) {
      if (revokedMs === undefined && guaranteedUntilMs + ms < now)
        this.#violations.add('a lease expires', `${describeLease(id)} should have expired`);
    }
    for (const { key, lease } of this.#model.range('\0', '\0', this.#model.head)) {
      if (lease !== 0n && this.#revokedAtMs.has(lease))
        this.#violations.add(
          'the keys of a lease are deleted with it',
          `${key} still exists after the end of ${describeLease(lease)}`,
        );
    }
  }
}

function describeLease(id: bigint): string {
  return `lease ${id.toString(16)}`;
}
