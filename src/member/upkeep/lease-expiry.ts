import { isTtlLease } from '../../store/ttl-leases.js';
import type { Serving } from '../serving.js';
import type { Duty, News } from './duty.js';

/** As in etcd: interval between two checks for expired leases, and the maximum number revoked each time. */
const INTERVAL_MS = 500;
const MAX_REVOKES = 500;

/** Revokes expired leases while this member leads. */
export class LeaseExpiry implements Duty {
  readonly #parts: Serving;
  readonly #revoking = new Set<bigint>();
  #leading = false;
  #nextMs = 0;

  constructor(parts: Serving) {
    this.#parts = parts;
  }

  hear(news: News): void {
    if (news.is === 'leader') {
      const leads = news.state.leader === this.#parts.self;
      if (leads !== this.#leading) this.#leadershipChanged(leads);
    } else if (news.is === 'tick' && this.#leading && news.nowMs >= this.#nextMs) {
      this.#nextMs = news.nowMs + INTERVAL_MS;
      this.#revokeExpired();
    }
  }

  #leadershipChanged(leads: boolean): void {
    this.#leading = leads;
    // A new leader doesn't know how much time was left on its predecessor's clock, so each lease gets its full TTL
    // again.
    if (leads) this.#parts.lessor.promote();
    else this.#parts.lessor.demote();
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
