import { etcdError, toBytes } from '../../../lib/index.js';
import type * as rpc from '../../../proto/generated/etcd_rpc.js';
import type { Author } from '../../auth/index.js';
import { isTtlLease } from '../../mvcc/index.js';
import { revisionHeader } from '../apply/convert.js';
import type { Serving } from '../serving.js';

const COUNTER_BITS = 48n;
const COUNTER_MASK = (1n << COUNTER_BITS) - 1n;
const MAX_INT64 = 0x7fff_ffff_ffff_ffffn;

/**
 * Lease IDs as etcd makes them: two bytes of the member ID, then a counter that starts at the start time in
 * milliseconds, shifted by eight bits. So members and restarts don't produce the same IDs.
 */
class LeaseIds {
  readonly #prefix: bigint;
  #counter: bigint;

  constructor(memberId: bigint, wallMs: number) {
    this.#prefix = (memberId & 0xffffn) << COUNTER_BITS;
    this.#counter = BigInt(Math.floor(wallMs)) << 8n;
  }

  /** Positive, and never 0, which means "no lease". */
  next(): bigint {
    for (;;) {
      this.#counter++;
      const id = (this.#prefix | (this.#counter & COUNTER_MASK)) & MAX_INT64;
      if (id !== 0n) return id;
    }
  }
}

/** Handles client requests for leases. Only the leader knows their remaining time, so followers ask it. */
export class Leases {
  readonly #parts: Serving;
  readonly #ids: LeaseIds;

  constructor(parts: Serving) {
    this.#parts = parts;
    this.#ids = new LeaseIds(parts.self, parts.clock.wallMs());
  }

  async grant(request: rpc.LeaseGrantRequest, author: Author): Promise<rpc.LeaseGrantResponse> {
    const { lessor, proposer } = this.#parts;
    // ID and TTL are chosen before the request enters the log: apply uses no randomness and no local flag.
    const ID = request.ID === 0n ? this.#ids.next() : request.ID;
    const TTL = lessor.proposedTtl(request.TTL);
    return await proposer.propose({ $case: 'leaseGrant', value: { ID, TTL } }, author);
  }

  async revoke(request: rpc.LeaseRevokeRequest, author: Author): Promise<rpc.LeaseRevokeResponse> {
    // TTLs of the v2 API are also leases; only the leader ends those.
    if (isTtlLease(request.ID)) throw etcdError('leaseNotFound');
    return await this.#parts.proposer.propose({ $case: 'leaseRevoke', value: request }, author);
  }

  /** Returns the renewed TTL in seconds, or 0 if there is no such lease. */
  async keepAlive(id: bigint): Promise<number> {
    const { lessor, loop, leaderCalls, leadership } = this.#parts;
    if (!leadership.isOurs) {
      const answer = await leaderCalls.askRepeatedly({
        $case: 'renewLease',
        value: { ID: id },
      });
      if (answer?.kind?.$case === 'renewedLease') return answer.kind.value.TTL;
    }
    // A leader that was cut off would renew leases that its successor has revoked. So it first confirms, in a round
    // that begins after the request, that it still leads.
    await loop.readIndex();
    leadership.require();
    return lessor.timeToLive(id) === undefined ? 0 : lessor.renew(id);
  }

  async timeToLive(request: rpc.LeaseTimeToLiveRequest): Promise<rpc.LeaseTimeToLiveResponse> {
    const { headers, lessor, loop, store, leaderCalls, leadership } = this.#parts;
    if (!leadership.isOurs) {
      const answer = await leaderCalls.askRepeatedly({ $case: 'leaseTimeToLive', value: request });
      if (answer?.kind?.$case === 'leaseTimeToLive') return headers.complete(answer.kind.value);
    }
    await loop.readIndex();
    leadership.require();
    const found = lessor.timeToLive(request.ID);
    return headers.complete({
      header: revisionHeader(store.revision),
      ID: request.ID,
      TTL: found?.ttl ?? -1,
      grantedTTL: found?.grantedTtl ?? 0,
      keys: found !== undefined && request.keys ? store.leaseKeys(request.ID).map(toBytes) : [],
    });
  }

  async list(): Promise<rpc.LeaseLeasesResponse> {
    const { headers, lessor, loop, store } = this.#parts;
    await loop.readIndex();
    return headers.complete({
      header: revisionHeader(store.revision),
      leases: lessor.list().map((ID) => ({ ID })),
    });
  }
}
