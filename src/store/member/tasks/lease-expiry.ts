import { isTtlLease } from '../../mvcc/index.js';
import type { Duty, News } from '../consensus/events.js';
import type { Serving } from '../serving.js';

/** As in etcd: interval between two checks for expired leases, and the maximum number revoked each time. */
const INTERVAL_MS = 500;
const MAX_REVOKES = 500;
/** After a stall of an election timeout or more, clients may have to reconnect, after a backoff. They get this long. */
const RECONNECT_MS = 3_000;

/** Revokes expired leases while this member leads, and keeps their clock running while it can take renewals. */
export class LeaseExpiry implements Duty {
  readonly #parts: Serving;
  readonly #revoking = new Set<bigint>();
  #leading = false;
  #nextMs = 0;
  /** The last tick at which this member made progress as the leader, and its log at that time. */
  #progress = { atMs: 0, appliedIndex: 0, lastIndex: 0 };

  constructor(parts: Serving) {
    this.#parts = parts;
  }

  hear(news: News): void {
    if (news.is === 'leader') {
      const leads = news.state.leader === this.#parts.self;
      if (leads !== this.#leading) this.#leadershipChanged(leads);
    } else if (news.is === 'tick' && this.#leading) {
      this.#checkProgress(news.nowMs);
      if (news.nowMs < this.#nextMs) return;
      this.#nextMs = news.nowMs + INTERVAL_MS;
      this.#revokeExpired();
    }
  }

  #leadershipChanged(leads: boolean): void {
    this.#leading = leads;
    // A new leader doesn't know how much time was left on its predecessor's clock, so each lease gets its full TTL
    // again.
    if (leads) {
      // The time as a follower was no stall.
      this.#parts.leaseClock.recordProgress();
      this.#parts.lessor.promote();
    } else this.#parts.lessor.demote();
  }

  /**
   * A renewal needs a running process, a quorum and an applied log, and that of a v2 TTL also a write. Whatever holds one
   * of these up, there is then no tick, no response, or an entry that waits while none is applied. A leader that is only
   * busy applies some.
   */
  #checkProgress(nowMs: number): void {
    const { loop, raft, leaseClock, lessor, options, log } = this.#parts;
    const { appliedIndex } = loop;
    const before = this.#progress;
    const isStuck = appliedIndex === before.appliedIndex && appliedIndex < before.lastIndex;
    if (isStuck || !loop.hasQuorumSince(before.atMs)) return;
    this.#progress = { atMs: nowMs, appliedIndex, lastIndex: raft.status.lastIndex };
    const stallMs = Math.round(leaseClock.recordProgress());
    if (stallMs < options.electionMs) return;
    lessor.extend(RECONNECT_MS);
    log.warn(
      { stallMs },
      'the leader was suspended, or waited for its disk or for a quorum: that time does not count against leases',
    );
  }

  #revokeExpired(): void {
    for (const id of this.#parts.lessor.expired(MAX_REVOKES)) {
      if (this.#revoking.has(id)) continue;
      this.#revoking.add(id);
      this.#parts.proposer.attempt({
        what: isTtlLease(id)
          ? 'delete a key whose TTL is over'
          : `revoke the expired lease ${id.toString(16)}`,
        kind: { $case: 'leaseRevoke', value: { ID: id } },
        // The lease has expired only by this leader's clock: the next leader may have renewed it.
        asLeader: true,
        ended: () => this.#revoking.delete(id),
      });
    }
  }
}
