import { codeOf, etcdError } from '../../../lib/index.js';
import { sleep } from '../../../lib/io/index.js';
import type { HashKVResponse } from '../../../proto/generated/etcd_rpc.js';
import type { PeerRequest, PeerResponse } from '../../../proto/generated/peer.js';
import type { Core } from '../core.js';

/** How often a call checks for a leader while there is none. */
const LOOK_AGAIN_MS = 20;
/** With less time than this left, a call can't be expected to succeed. */
const MIN_CALL_MS = 10;
/** Time limit for another member to hash its whole state. */
const HASH_TIMEOUT_MS = 60_000;

/** Requests that only the leader can answer, made by a follower on behalf of its client. */
export class LeaderCalls {
  readonly #parts: Core;

  constructor(parts: Core) {
    this.#parts = parts;
  }

  /**
   * Sends the request to the leader once, after waiting for a leader if necessary. If this rejects with `unavailable`,
   * it is unknown whether the request was carried out. Returns undefined if this member has become the leader.
   */
  async ask(kind: NonNullable<PeerRequest['kind']>): Promise<PeerResponse | undefined> {
    const { clock, requestTimeoutMs } = this.#parts;
    return this.#askOnce(kind, clock.monotonicMs() + requestTimeoutMs);
  }

  /** Like {@link ask}, for requests that may be repeated: retries, also with the next leader, until the time is up. */
  async askRepeatedly(kind: NonNullable<PeerRequest['kind']>): Promise<PeerResponse | undefined> {
    const { clock, requestTimeoutMs } = this.#parts;
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs;
    for (;;) {
      try {
        return await this.#askOnce(kind, deadlineMs);
      } catch (error) {
        const passing = codeOf(error) === 'unavailable';
        if (!passing || clock.monotonicMs() + LOOK_AGAIN_MS + MIN_CALL_MS > deadlineMs) throw error;
        await sleep(clock, LOOK_AGAIN_MS);
      }
    }
  }

  /**
   * Gets another member's checksum of its state at a revision, which may take a minute. `out_of_range`: that member
   * hasn't reached the revision yet, or has compacted it.
   */
  async askHash(to: bigint, revision: number): Promise<HashKVResponse> {
    const { hello, transport } = this.#parts;
    const kind = { $case: 'hashKv' as const, value: { revision } };
    const response = await transport.call(to, { hello, to, kind }, HASH_TIMEOUT_MS);
    if (response.kind?.$case !== 'hashKv') throw etcdError('unhealthy');
    return response.kind.value;
  }

  /** Gets the version that another member reports to its clients. */
  async askVersion(to: bigint): Promise<string> {
    const { hello, transport, requestTimeoutMs } = this.#parts;
    const kind = { $case: 'describe' as const, value: { about: to } };
    const response = await transport.call(to, { hello, to, kind }, requestTimeoutMs);
    if (response.kind?.$case !== 'description') throw etcdError('unhealthy');
    return response.kind.value.version;
  }

  async #askOnce(
    kind: NonNullable<PeerRequest['kind']>,
    deadlineMs: number,
  ): Promise<PeerResponse | undefined> {
    const { hello, clock, raft, transport } = this.#parts;
    let leader = raft.status.leader;
    while (leader === 0n) {
      if (clock.monotonicMs() + LOOK_AGAIN_MS + MIN_CALL_MS > deadlineMs) throw etcdError('noLeader');
      await sleep(clock, LOOK_AGAIN_MS);
      leader = raft.status.leader;
    }
    if (leader === hello.memberId) return undefined;
    const leftMs = Math.max(MIN_CALL_MS, deadlineMs - clock.monotonicMs());
    return await transport.call(leader, { hello, to: leader, kind }, leftMs);
  }
}
