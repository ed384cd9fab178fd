import type { Clock } from '../../../src/lib/io/clock.js';
import { isTtlLease } from '../../../src/store/mvcc/ttl-leases.js';
import type { Findings } from '../findings.js';
import { HEARTBEAT_MS } from '../machine.js';
import type { Model } from './model.js';

/** The fastest rate of any member's clock. */
export const MAX_RATE = 1.02;
/** So much of a stall may count against a lease: the leader can't tell it from a late timer. */
const UNNOTICED_MS = 4 * HEARTBEAT_MS;

interface Lease {
  readonly ttlSeconds: number;
  /** Until this true time only a client may end the lease. */
  guaranteedUntilMs: number;
  /** The same, if stalls don't count. */
  withStallsUntilMs: number;
  /** A client has requested its revocation. */
  revokeAsked: boolean;
  endedMs: number | undefined;
}

/**
 * Checks that leases expire in time, and not before. Each answered grant or keep-alive guarantees the whole TTL from
 * the moment of the request, even by the fastest clock. When a lease ends, its keys must be deleted with it.
 */
export class LeaseCheck {
  readonly #clock: Clock;
  readonly #findings: Findings;
  readonly #model: Model;
  readonly #leases = new Map<bigint, Lease>();
  /** Revoked leases, by the index of the entry. */
  readonly #ends = new Map<number, bigint>();
  readonly #ended = new Map<bigint, number>();

  constructor(clock: Clock, findings: Findings, model: Model) {
    this.#clock = clock;
    this.#findings = findings;
    this.#model = model;
  }

  /** Called when a grant has been answered; it was requested at `askedMs`. */
  granted(id: bigint, ttlSeconds: number, askedMs: number): void {
    this.#leases.set(id, {
      ttlSeconds,
      guaranteedUntilMs: askedMs + (ttlSeconds * 1_000) / MAX_RATE,
      withStallsUntilMs: 0,
      revokeAsked: false,
      endedMs: this.#ended.get(id),
    });
    this.#judge(id);
  }

  /** Called when a keep-alive has been answered with a TTL; 0 means that there is no such lease. */
  renewed(id: bigint, ttlSeconds: number, askedMs: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    if (ttlSeconds === 0) {
      if (lease.endedMs === undefined && this.#clock.monotonicMs() < lease.guaranteedUntilMs)
        this.#findings.add('a lease never ends early', `${name(id)} is unknown to a member before its time`);
      return;
    }
    const until = askedMs + (ttlSeconds * 1_000) / MAX_RATE;
    lease.guaranteedUntilMs = Math.max(lease.guaranteedUntilMs, until);
    this.#judge(id);
  }

  /** Called when a member has reported the remaining time; a negative one means that there is no such lease. */
  told(id: bigint, ttlSeconds: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined || ttlSeconds >= 0 || lease.endedMs !== undefined) return;
    if (this.#clock.monotonicMs() < lease.guaranteedUntilMs)
      this.#findings.add('a lease never ends early', `${name(id)} is unknown to a member before its time`);
  }

  /** Called when a time of `ms` begins in which no member can take renewals. */
  stalled(ms: number): void {
    for (const lease of this.#leases.values()) {
      const untilMs = Math.max(lease.guaranteedUntilMs, lease.withStallsUntilMs);
      if (lease.endedMs === undefined && untilMs > this.#clock.monotonicMs() + UNNOTICED_MS)
        lease.withStallsUntilMs = untilMs + Math.max(0, ms - UNNOTICED_MS);
    }
  }

  /** Called before a client requests the revocation. */
  revokeAsked(id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease !== undefined) lease.revokeAsked = true;
  }

  /** Called when the entry that revokes the lease is committed. */
  revoked(id: bigint, index: number): void {
    this.#ends.set(index, id);
    // Only the first revocation counts; a second one finds no lease.
    if (this.#ended.has(id)) return;
    const now = this.#clock.monotonicMs();
    this.#ended.set(id, now);
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.endedMs = now;
    this.#judge(id);
  }

  #judge(id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease?.endedMs === undefined || lease.revokeAsked) return;
    for (const [invariant, untilMs] of [
      ['a lease never ends early', lease.guaranteedUntilMs],
      ['a stall does not count against leases', lease.withStallsUntilMs],
    ] as const) {
      if (lease.endedMs >= untilMs) continue;
      const early = (untilMs - lease.endedMs).toFixed(0);
      this.#findings.add(invariant, `${name(id)} of ${lease.ttlSeconds} s ended ${early} ms too early`);
    }
  }

  /** Called when the entry at `index` has created a revision, for the first time on any member. */
  revised(index: number, revision: number): void {
    const id = this.#ends.get(index);
    if (id === undefined) return;
    const gone = new Set(this.#model.events(revision).map(({ key }) => key));
    for (const { key, lease } of this.#model.range('\0', '\0', revision - 1)) {
      // The end of a directory's TTL deletes its contents as well.
      if (lease === id ? !gone.has(key) : gone.has(key) && !isTtlLease(id))
        this.#findings.add(
          'the keys of a lease are deleted with it',
          `${name(id)} ended at ${revision}: ${key} was not deleted`,
        );
    }
  }

  /** At the end of a run, every lease that hasn't been renewed for `ms` must be gone. */
  checkGone(ms: number): void {
    const now = this.#clock.monotonicMs();
    for (const [id, { endedMs, guaranteedUntilMs }] of this.#leases) {
      if (endedMs === undefined && guaranteedUntilMs + ms < now)
        this.#findings.add('a lease expires', `${name(id)} should have expired`);
    }
    for (const { key, lease } of this.#model.range('\0', '\0', this.#model.head)) {
      if (lease !== 0n && this.#ended.has(lease))
        this.#findings.add(
          'the keys of a lease are deleted with it',
          `${key} still exists after the end of ${name(lease)}`,
        );
    }
  }
}

function name(id: bigint): string {
  return `lease ${id.toString(16)}`;
}
