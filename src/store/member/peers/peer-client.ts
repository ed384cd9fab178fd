import { codeOf, etcdError } from '../../../lib/index.ts';
import { type Clock, sleep } from '../../../lib/io/index.ts';
import type { HashKVResponse } from '../../../proto/generated/etcd_rpc.ts';
import type { Hello, PeerRequest, PeerResponse } from '../../../proto/generated/peer.ts';
import type { RawNode } from '../../raft/index.ts';
import type { Transport } from '../../transport/index.ts';

/** How often a call checks for a leader while there is none. */
const POLL_INTERVAL_MS = 20;
/** With less time than this left, a call can't be expected to succeed. */
const MIN_CALL_MS = 10;
/** Time limit for another member to hash its whole state. */
const HASH_TIMEOUT_MS = 60_000;

export interface PeerClientDeps {
  /** The handshake message with which this member identifies itself to its peers. */
  readonly hello: Hello;
  readonly requestTimeoutMs: number;
  readonly clock: Clock;
  readonly raft: Pick<RawNode, 'status'>;
  readonly transport: Pick<Transport, 'call'>;
}

/** Sends requests to other members: mostly to the leader, on behalf of a client of this follower. */
export class PeerClient {
  readonly #deps: PeerClientDeps;

  constructor(deps: PeerClientDeps) {
    this.#deps = deps;
  }

  /**
   * Sends the request to the leader once, after waiting for a leader if necessary. If this rejects with `unavailable`,
   * it is unknown whether the request was carried out. Returns undefined if this member has become the leader.
   */
  async callLeader(kind: NonNullable<PeerRequest['kind']>): Promise<PeerResponse | undefined> {
    const { clock, requestTimeoutMs } = this.#deps;
    return this.#callLeader(kind, clock.monotonicMs() + requestTimeoutMs);
  }

  /**
   * Like {@link callLeader}, for idempotent requests: retries, also with the next leader, until the request times out.
   */
  async callLeaderWithRetry(kind: NonNullable<PeerRequest['kind']>): Promise<PeerResponse | undefined> {
    const { clock, requestTimeoutMs } = this.#deps;
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs;
    for (;;) {
      try {
        return await this.#callLeader(kind, deadlineMs);
      } catch (error) {
        const isTransient = codeOf(error) === 'unavailable';
        if (!isTransient || clock.monotonicMs() + POLL_INTERVAL_MS + MIN_CALL_MS > deadlineMs) throw error;
        await sleep(clock, POLL_INTERVAL_MS);
      }
    }
  }

  /**
   * Gets another member's checksum of its state at a revision, which may take a minute.
   *
   * @throws `out_of_range` if that member hasn't reached the revision yet, or has compacted it.
   */
  async hashKv(to: bigint, revision: number): Promise<HashKVResponse> {
    const { hello, transport } = this.#deps;
    const kind = { $case: 'hashKv' as const, value: { revision } };
    const response = await transport.call(to, { hello, to, kind }, HASH_TIMEOUT_MS);
    if (response.kind?.$case !== 'hashKv') throw etcdError('unhealthy');
    return response.kind.value;
  }

  async #callLeader(
    kind: NonNullable<PeerRequest['kind']>,
    deadlineMs: number,
  ): Promise<PeerResponse | undefined> {
    const { hello, clock, raft, transport } = this.#deps;
    let leader = raft.status.leader;
    while (leader === 0n) {
      if (clock.monotonicMs() + POLL_INTERVAL_MS + MIN_CALL_MS > deadlineMs) throw etcdError('noLeader');
      await sleep(clock, POLL_INTERVAL_MS);
      leader = raft.status.leader;
    }
    if (leader === hello.memberId) return undefined;
    const timeoutMs = Math.max(MIN_CALL_MS, deadlineMs - clock.monotonicMs());
    return await transport.call(leader, { hello, to: leader, kind }, timeoutMs);
  }
}
