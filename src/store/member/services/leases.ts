import { etcdError, toBytes } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import type * as rpc from '../../../proto/generated/etcd_rpc.ts';
import { ANONYMOUS } from '../../auth/index.ts';
import type { Lessor } from '../../lease/index.ts';
import { isV2TtlLease, type Store } from '../../mvcc/index.ts';
import { revisionHeader } from '../apply/convert.ts';
import type { Leadership } from '../consensus/leadership.ts';
import type { Proposer } from '../consensus/proposer.ts';
import type { RaftLoop } from '../consensus/raft-loop.ts';
import type { ResponseHeaders } from '../consensus/response-headers.ts';
import type { PeerClient } from '../peers/peer-client.ts';

const COUNTER_BITS = 48n;
const COUNTER_MASK = (1n << COUNTER_BITS) - 1n;
const MAX_INT64 = 0x7fff_ffff_ffff_ffffn;

/**
 * Generates lease IDs as etcd does: two bytes of the member ID, then a counter that starts at the start time in
 * milliseconds, shifted by eight bits. So members and restarts don't produce the same IDs.
 */
class LeaseIdGenerator {
  readonly #prefix: bigint;
  #counter: bigint;

  constructor(memberId: bigint, wallMs: number) {
    this.#prefix = (memberId & 0xffffn) << COUNTER_BITS;
    this.#counter = BigInt(Math.floor(wallMs)) << 8n;
  }

  /** Returns a positive ID; 0 means "no lease". */
  next(): bigint {
    for (;;) {
      this.#counter++;
      const id = (this.#prefix | (this.#counter & COUNTER_MASK)) & MAX_INT64;
      if (id !== 0n) return id;
    }
  }
}

export interface LeasesDeps {
  readonly self: bigint;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly store: Pick<Store, 'leaseKeys' | 'revision'>;
  readonly lessor: Pick<Lessor, 'grantedTtl' | 'list' | 'proposedTtl' | 'renew' | 'timeToLive'>;
  readonly loop: Pick<RaftLoop, 'readIndex'>;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly leadership: Pick<Leadership, 'isLeader' | 'requireLeader'>;
  readonly peerClient: Pick<PeerClient, 'callLeaderWithRetry'>;
  readonly headers: Pick<ResponseHeaders, 'complete'>;
}

/**
 * Handles client requests for leases. Only the leader knows their remaining time, so followers forward renewals and TTL
 * queries to it.
 */
export class Leases {
  readonly #deps: LeasesDeps;
  readonly #ids: LeaseIdGenerator;

  constructor(deps: LeasesDeps) {
    this.#deps = deps;
    this.#ids = new LeaseIdGenerator(deps.self, deps.clock.wallMs());
  }

  async grant(request: rpc.LeaseGrantRequest, principal = ANONYMOUS): Promise<rpc.LeaseGrantResponse> {
    const { lessor, proposer } = this.#deps;
    // ID and TTL are chosen before the request enters the log: applying it must not depend on randomness or local
    // flags.
    const ID = request.ID === 0n ? this.#ids.next() : request.ID;
    const TTL = lessor.proposedTtl(request.TTL);
    return await proposer.propose({ $case: 'leaseGrant', value: { ID, TTL } }, principal);
  }

  async revoke(request: rpc.LeaseRevokeRequest, principal = ANONYMOUS): Promise<rpc.LeaseRevokeResponse> {
    // TTLs of the v2 API are also leases; only the leader revokes those.
    if (isV2TtlLease(request.ID)) throw etcdError('leaseNotFound');
    return await this.#deps.proposer.propose({ $case: 'leaseRevoke', value: request }, principal);
  }

  /** Returns the renewed TTL in seconds, or 0 if there is no such lease. */
  async keepAlive(id: bigint): Promise<number> {
    const { lessor, loop, peerClient, leadership } = this.#deps;
    if (!leadership.isLeader) {
      const response = await peerClient.callLeaderWithRetry({
        $case: 'renewLease',
        value: { ID: id },
      });
      if (response?.kind?.$case === 'renewedLease') return response.kind.value.TTL;
    }
    // A partitioned leader would renew leases that its successor has revoked. So it first confirms, in a round that
    // begins after the request, that it is still the leader.
    await loop.readIndex();
    leadership.requireLeader();
    return lessor.timeToLive(id) === undefined ? 0 : lessor.renew(id);
  }

  async timeToLive(request: rpc.LeaseTimeToLiveRequest): Promise<rpc.LeaseTimeToLiveResponse> {
    const { headers, lessor, loop, store, peerClient, leadership } = this.#deps;
    if (!leadership.isLeader) {
      const response = await peerClient.callLeaderWithRetry({ $case: 'leaseTimeToLive', value: request });
      if (response?.kind?.$case === 'leaseTimeToLive') return headers.complete(response.kind.value);
    }
    await loop.readIndex();
    leadership.requireLeader();
    const lease = lessor.timeToLive(request.ID);
    return headers.complete({
      header: revisionHeader(store.revision),
      ID: request.ID,
      TTL: lease?.ttl ?? -1,
      grantedTTL: lease?.grantedTtl ?? 0,
      keys: lease !== undefined && request.keys ? store.leaseKeys(request.ID).map(toBytes) : [],
    });
  }

  /** From this member's applied state, without asking the leader. */
  grantedTtl(id: bigint): number | undefined {
    return this.#deps.lessor.grantedTtl(id);
  }

  async list(): Promise<rpc.LeaseLeasesResponse> {
    const { headers, lessor, loop, store } = this.#deps;
    await loop.readIndex();
    return headers.complete({
      header: revisionHeader(store.revision),
      leases: lessor.list().map((ID) => ({ ID })),
    });
  }
}
