import type { Log } from '../../../lib/io/index.ts';
import { FROZEN_ALARM } from '../../../proto/index.ts';
import type { LeaseClock, Lessor } from '../../lease/index.ts';
import { isV2TtlLease } from '../../mvcc/index.ts';
import type { RawNode } from '../../raft/index.ts';
import type { Alarms } from '../apply/alarms.ts';
import type { BackgroundTask, MemberEvent } from '../consensus/events.ts';
import type { Proposer } from '../consensus/proposer.ts';
import type { RaftLoop } from '../consensus/raft-loop.ts';

/** As in etcd: interval between two checks for expired leases, and the maximum number revoked each time. */
const INTERVAL_MS = 500;
const MAX_REVOKES = 500;
/** After a stall of an election timeout or more, clients may have to reconnect, after a backoff. They get this long. */
const RECONNECT_GRACE_MS = 3_000;
/**
 * An idle member notices a stall only by a late tick, so the time until that tick may count against a lease although
 * the process was stopped. It waits for at most this fraction of the time that any lease has left.
 */
const MAX_IDLE_FRACTION = 0.1;

export interface LeaseExpiryDeps {
  readonly self: bigint;
  readonly options: { readonly electionMs: number };
  readonly log: Log;
  readonly raft: Pick<RawNode, 'status'>;
  readonly alarms: Pick<Alarms, 'isRaised'>;
  readonly lessor: Pick<Lessor, 'demote' | 'expired' | 'extend' | 'promote' | 'timeToNextExpiryMs'>;
  readonly leaseClock: Pick<LeaseClock, 'idleUntil' | 'recordProgress'>;
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'hasQuorumSince'>;
  readonly proposer: Pick<Proposer, 'proposeInBackground'>;
}

/**
 * Revokes expired leases while this member is the leader and the store isn't frozen. The clock by which leases expire
 * runs only while the leader can accept renewals.
 */
export class LeaseExpiry implements BackgroundTask {
  readonly #deps: LeaseExpiryDeps;
  readonly #revoking = new Set<bigint>();
  #isLeader = false;
  /** Whether the lessor is promoted, so that its leases have deadlines. */
  #isExpiring = false;
  #nextCheckMs = 0;
  /** The last tick at which this member made progress as the leader, and its log at that time. */
  #progress = { atMs: 0, appliedIndex: 0, lastIndex: 0 };

  constructor(deps: LeaseExpiryDeps) {
    this.#deps = deps;
  }

  nextTickMs(nowMs: number): number {
    if (this.#isExpiring !== this.#shouldExpire()) return nowMs;
    return nowMs + MAX_IDLE_FRACTION * this.#deps.lessor.timeToNextExpiryMs();
  }

  onEvent(event: MemberEvent): void {
    if (event.type === 'leader') {
      const isLeader = event.state.leader === this.#deps.self;
      // The time as a follower doesn't count as a stall.
      if (isLeader && !this.#isLeader) this.#deps.leaseClock.recordProgress();
      this.#isLeader = isLeader;
      this.#updateLessor();
    } else if (event.type === 'idle') {
      this.#deps.leaseClock.idleUntil(event.untilMs);
    } else if (event.type === 'resume') {
      this.#recordProgress();
    } else if (event.type === 'tick' && this.#isLeader) {
      this.#checkProgress(event.nowMs);
      this.#updateLessor();
      if (event.nowMs < this.#nextCheckMs) return;
      this.#nextCheckMs = event.nowMs + INTERVAL_MS;
      this.#revokeExpired();
    }
  }

  #shouldExpire(): boolean {
    return this.#isLeader && !this.#deps.alarms.isRaised(FROZEN_ALARM);
  }

  #updateLessor(): void {
    if (this.#isExpiring === this.#shouldExpire()) return;
    this.#isExpiring = !this.#isExpiring;
    // Each lease gets its full TTL again: a new leader doesn't know how much time was left on its predecessor's clock,
    // and the owners may have been unable to reach a frozen store.
    if (this.#isExpiring) this.#deps.lessor.promote();
    else this.#deps.lessor.demote();
  }

  /**
   * Detects stalls, during which clients can't renew. A renewal needs a running process, a quorum and an applied log;
   * that of a v2 TTL also needs a write. A stopped process shows as a missing tick, a lost quorum as missing responses,
   * and a blocked log as a pending entry while none is applied. A leader that is merely busy still applies entries.
   */
  #checkProgress(nowMs: number): void {
    const { loop, raft } = this.#deps;
    const { appliedIndex } = loop;
    const before = this.#progress;
    const isStuck = appliedIndex === before.appliedIndex && appliedIndex < before.lastIndex;
    if (isStuck || !loop.hasQuorumSince(before.atMs)) return;
    this.#progress = { atMs: nowMs, appliedIndex, lastIndex: raft.status.lastIndex };
    this.#recordProgress();
  }

  #recordProgress(): void {
    const { leaseClock, lessor, options, log } = this.#deps;
    const stallMs = Math.round(leaseClock.recordProgress());
    if (stallMs < options.electionMs) return;
    lessor.extend(RECONNECT_GRACE_MS);
    log.warn(
      { stallMs },
      'the leader was suspended, or waited for its disk or for a quorum: that time does not count against leases',
    );
  }

  #revokeExpired(): void {
    for (const id of this.#deps.lessor.expired(MAX_REVOKES)) {
      if (this.#revoking.has(id)) continue;
      this.#revoking.add(id);
      this.#deps.proposer.proposeInBackground({
        action: isV2TtlLease(id)
          ? 'delete a key whose TTL has expired'
          : `revoke the expired lease ${id.toString(16)}`,
        kind: { $case: 'leaseRevoke', value: { ID: id } },
        // The lease has expired only by this leader's clock: the next leader may have renewed it.
        asLeader: true,
        onSettled: () => this.#revoking.delete(id),
      });
    }
  }
}
