import { type ByteString, etcdError, type Sliced, toBytes } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { V2Ttl } from '../../proto/generated/member.ts';
import { StoredLease } from '../../proto/generated/store.ts';
import { isV2TtlLease, leaseBytes, type Store, scanChunks, ttlLease, type WriteTxn } from '../mvcc/index.ts';
import { DeadlineHeap } from './deadline-heap.ts';

/** etcd's limit. */
export const MAX_TTL_SECONDS = 9_000_000_000;

/** An expired lease that still exists, because its revocation was lost, is reported again after this time. */
const EXPIRY_RETRY_MS = 3_000;
const LOAD_ROWS = 1_000;
/** The heap is rebuilt when it has this many entries more than twice the number of leases. */
const SWEEP_SLACK = 1_000;
/** Maximum number of outdated entries of the heap that one search for the next deadline updates. */
const MAX_HEAP_UPDATES = 500;
const NO_PATH = Buffer.alloc(0);

export interface LessorOptions {
  /** A `LeaseClock`, which doesn't count the leader's stalls. */
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** ceil(1.5 × election timeout), in seconds: a shorter lease could not survive a change of leader. */
  readonly minTtlSeconds: number;
}

export interface LeaseStatus {
  readonly id: bigint;
  /** The TTL that was granted, in seconds. */
  readonly grantedTtl: number;
  /** Remaining whole seconds, rounded down. */
  readonly ttl: number;
}

interface Lease {
  readonly id: bigint;
  readonly ttl: number;
  /**
   * Clock.monotonicMs() at which the lease expires; Infinity while this member expires no leases; see {@link
   * Lessor.demote}.
   */
  deadlineMs: number;
  /** Whether {@link Lessor.extend} has moved the deadline since the TTL was last restarted. */
  isExtended: boolean;
}

/**
 * Manages leases. Their existence is replicated state: they are granted and revoked by log entries and stored in table
 * `leases`. Only the leader decides when they expire, by its own clock, and proposes to revoke them. A new
 * leader restarts the full TTL of every lease, so none expires early.
 */
export class Lessor {
  readonly #clock: LessorOptions['clock'];
  readonly #minTtlSeconds: number;
  readonly #leases = new Map<bigint, Lease>();
  readonly #deadlines = new DeadlineHeap<Lease>();
  #primary = false;

  constructor({ clock, minTtlSeconds }: LessorOptions) {
    this.#clock = clock;
    this.#minTtlSeconds = minTtlSeconds;
  }

  /** Reads the leases of a store that was just opened, or restored from a snapshot. */
  load(store: Store): void {
    this.#leases.clear();
    this.#deadlines.clear();
    for (const { rows } of scanChunks(store.table('leases'), {
      start: '',
      end: undefined,
      limit: LOAD_ROWS,
    })) {
      for (const { value } of rows) {
        const { id, ttl } = StoredLease.decode(value);
        this.#add(id, ttl);
      }
    }
  }

  /**
   * The TTL to propose for the requested one: at least the minimum. This must be called before proposing, because the
   * minimum is a local flag and applying an entry must not depend on it. Throws `out_of_range` above {@link
   * MAX_TTL_SECONDS}.
   */
  proposedTtl(ttl: number): number {
    if (ttl > MAX_TTL_SECONDS) throw etcdError('leaseTtlTooLarge');
    return Math.max(ttl, this.#minTtlSeconds);
  }

  /** Whether clients can use this lease. */
  has(id: bigint): boolean {
    return this.#leases.has(id) && !isV2TtlLease(id);
  }

  /**
   * Applies a grant. Throws `failed_precondition` if the ID exists, `not_found` for ID 0, and `out_of_range` if the TTL
   * is too large.
   */
  grant(txn: WriteTxn, id: bigint, ttl: number): void {
    // The proposer generates an ID if the client gave none, so none of our members proposes 0.
    if (id === 0n) throw etcdError('leaseNotFound');
    if (ttl > MAX_TTL_SECONDS) throw etcdError('leaseTtlTooLarge');
    if (this.#leases.has(id) || isV2TtlLease(id)) throw etcdError('leaseExists');
    this.#put(txn, { id, ttl, path: NO_PATH, expiresAtMs: 0 });
  }

  /**
   * Creates the lease behind a node's TTL in the v2 API and returns its ID. `revision` is the one that the entry
   * creates: there can be only one such lease in it.
   */
  grantTtl(txn: WriteTxn, revision: number, path: ByteString, { seconds, expiresAtMs }: V2Ttl): bigint {
    const id = ttlLease(revision);
    // Even with a TTL of 0, the client can still read the node that it has created.
    const ttl = Math.min(Math.max(seconds, 1), MAX_TTL_SECONDS);
    this.#put(txn, { id, ttl, path: toBytes(path), expiresAtMs });
    return id;
  }

  /** Removes the lease behind a v2 TTL. Does nothing for other leases, which are removed only by revocation. */
  endTtl(txn: WriteTxn, id: bigint): void {
    if (!isV2TtlLease(id)) return;
    txn.table('leases').remove(leaseBytes(id));
    // This is safe even if the entry isn't complete yet: only the leader's expiry uses the leases of TTLs.
    this.#leases.delete(id);
    this.#sweep();
  }

  #put(txn: WriteTxn, lease: StoredLease): void {
    txn.table('leases').put(leaseBytes(lease.id), StoredLease.encode(lease).finish());
    this.#add(lease.id, lease.ttl);
  }

  /**
   * Applies a revocation: deletes the lease's keys, in order, in one revision. Until the entry ends, other readers
   * still see the lease and its keys. Throws `not_found`.
   */
  *revoke(txn: WriteTxn, id: bigint): Sliced<void> {
    if (!this.#leases.has(id)) throw etcdError('leaseNotFound');
    txn.onCommit(() => {
      this.#leases.delete(id);
      this.#sweep();
    });
    yield* txn.deleteLeaseKeys(id);
    txn.table('leases').remove(leaseBytes(id));
  }

  /**
   * Restarts the full TTL of a lease and returns it in seconds. Throws `not_found` for an unknown lease, or one that
   * has expired but hasn't been revoked yet.
   */
  renew(id: bigint): number {
    const lease = this.#leases.get(id);
    const now = this.#clock.monotonicMs();
    if (lease === undefined || lease.deadlineMs <= now) throw etcdError('leaseNotFound');
    // The heap is updated when the previous deadline comes up.
    if (this.#primary) lease.deadlineMs = now + lease.ttl * 1_000;
    lease.isExtended = false;
    return lease.ttl;
  }

  /** Undefined if clients can't use the lease or it has expired. Only the leader knows the remaining time. */
  timeToLive(id: bigint): LeaseStatus | undefined {
    const lease = this.#leases.get(id);
    if (lease === undefined || isV2TtlLease(id)) return undefined;
    if (!this.#primary) return { id, grantedTtl: lease.ttl, ttl: lease.ttl };
    const remainingMs = lease.deadlineMs - this.#clock.monotonicMs();
    return remainingMs <= 0 ? undefined : { id, grantedTtl: lease.ttl, ttl: Math.floor(remainingMs / 1_000) };
  }

  /** In seconds; undefined if there is no such lease. */
  grantedTtl(id: bigint): number | undefined {
    return this.#leases.get(id)?.ttl;
  }

  /** The IDs of all leases that clients can use, sorted. */
  list(): bigint[] {
    return [...this.#leases.keys()].filter((id) => !isV2TtlLease(id)).sort((a, b) => (a < b ? -1 : 1));
  }

  /** This member became the leader, or its store is no longer frozen: restarts the full TTL of every lease. */
  promote(): void {
    this.#primary = true;
    this.#deadlines.clear();
    const now = this.#clock.monotonicMs();
    for (const lease of this.#leases.values()) {
      lease.deadlineMs = now + lease.ttl * 1_000;
      lease.isExtended = false;
      this.#deadlines.push(lease.deadlineMs, lease);
    }
  }

  /**
   * Extends every unexpired lease so that at least `ms` remain, or its TTL if that is less. A lease is extended only
   * once between two renewals, so an abandoned one expires however often this is called.
   */
  extend(ms: number): void {
    const now = this.#clock.monotonicMs();
    for (const lease of this.#leases.values()) {
      const deadlineMs = now + Math.min(ms, lease.ttl * 1_000);
      if (lease.isExtended || lease.deadlineMs <= now || lease.deadlineMs >= deadlineMs) continue;
      lease.deadlineMs = deadlineMs;
      lease.isExtended = true;
    }
  }

  /** This member is no longer the leader, or its store is frozen, so it expires no leases. */
  demote(): void {
    this.#primary = false;
    this.#deadlines.clear();
    for (const lease of this.#leases.values()) lease.deadlineMs = Number.POSITIVE_INFINITY;
  }

  /** Up to `limit` leases to revoke now. One that isn't revoked is reported again after three seconds. */
  expired(limit: number): bigint[] {
    const ids: bigint[] = [];
    const now = this.#clock.monotonicMs();
    while (ids.length < limit && this.#deadlines.earliestMs <= now) {
      const lease = this.#deadlines.pop();
      // The lease was revoked meanwhile; its ID may already be in use again.
      if (lease === undefined || this.#leases.get(lease.id) !== lease) continue;
      if (lease.deadlineMs > now) {
        this.#deadlines.push(lease.deadlineMs, lease);
        continue;
      }
      ids.push(lease.id);
      this.#deadlines.push(now + EXPIRY_RETRY_MS, lease);
    }
    return ids;
  }

  /** A lower bound of the time until {@link expired} reports a lease; Infinity if there is no lease. */
  timeToNextExpiryMs(): number {
    for (let updates = 0; updates < MAX_HEAP_UPDATES; updates++) {
      const { earliestMs } = this.#deadlines;
      const lease = this.#deadlines.pop();
      if (lease === undefined) break;
      if (this.#leases.get(lease.id) !== lease) continue;
      this.#deadlines.push(Math.max(earliestMs, lease.deadlineMs), lease);
      if (lease.deadlineMs <= earliestMs) break;
    }
    return this.#deadlines.earliestMs - this.#clock.monotonicMs();
  }

  #add(id: bigint, ttl: number): void {
    const deadlineMs = this.#primary ? this.#clock.monotonicMs() + ttl * 1_000 : Number.POSITIVE_INFINITY;
    const lease = { id, ttl, deadlineMs, isExtended: false };
    this.#leases.set(id, lease);
    if (this.#primary) this.#deadlines.push(deadlineMs, lease);
  }

  /** Removes revoked leases, which would otherwise stay in the heap until their deadline, possibly for years. */
  #sweep(): void {
    if (this.#deadlines.size < 2 * this.#leases.size + SWEEP_SLACK) return;
    this.#deadlines.clear();
    for (const lease of this.#leases.values()) this.#deadlines.push(lease.deadlineMs, lease);
  }
}
