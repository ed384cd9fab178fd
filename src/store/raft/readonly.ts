import { assert } from '../../lib/index.ts';
import { hasQuorum } from './quorum.ts';
import type { NodeId } from './types.ts';

/** Maximum number of read-index requests waiting for a round; further ones are rejected. */
const MAX_WAITING = 4096;
const NO_CONTEXT = Buffer.alloc(0);

export interface ReadRequest {
  readonly context: Buffer;
  /** The member that made the request. */
  readonly from: NodeId;
}

/** Requests that were confirmed together: for each of them, a read is linearizable once `index` has been applied. */
export interface ConfirmedReads {
  readonly index: number;
  readonly requests: readonly ReadRequest[];
}

/**
 * Batched read index (Raft thesis, section 6.4): the leader remembers its commit index, and a round of heartbeats then
 * confirms that it is still the leader. Only one round is active. Requests that arrive meanwhile wait for the next one,
 * because only a round that began after a request proves anything for it. A round is identified by its number within
 * the leader's term, so that responses to different rounds can't be confused.
 */
export class ReadRounds {
  #waiting: ReadRequest[] = [];
  #sequence = 0;
  #round: (ConfirmedReads & { readonly context: Buffer; readonly acknowledged: Set<NodeId> }) | undefined;

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  get isRoundActive(): boolean {
    return this.#round !== undefined;
  }

  /** The ID of the active round, as sent in heartbeats; empty if there is none. */
  get context(): Buffer {
    return this.#round?.context ?? NO_CONTEXT;
  }

  /** Returns false if too many requests are waiting. */
  add(request: ReadRequest): boolean {
    if (this.#waiting.length >= MAX_WAITING) return false;
    this.#waiting.push(request);
    return true;
  }

  /** Takes all waiting requests, for a leader that needs no confirmation from others. */
  takeWaiting(index: number): ConfirmedReads {
    const requests = this.#waiting;
    this.#waiting = [];
    return { index, requests };
  }

  /** Starts a round with all waiting requests, at the leader's commit index. */
  begin(self: NodeId, commit: number): void {
    assert(this.#round === undefined, 'a read round began while another was in progress');
    const context = Buffer.alloc(8);
    context.writeBigUInt64BE(BigInt(++this.#sequence));
    this.#round = { ...this.takeWaiting(commit), context, acknowledged: new Set([self]) };
  }

  /** Handles a heartbeat response. Returns the confirmed requests if it completes the round. */
  acknowledge(from: NodeId, context: Buffer, voters: ReadonlySet<NodeId>): ConfirmedReads | undefined {
    if (context.length === 0 || this.#round?.context.equals(context) !== true) return undefined;
    this.#round.acknowledged.add(from);
    return this.confirmed(voters);
  }

  /** The active round, if a majority of the voters has responded to it. */
  confirmed(voters: ReadonlySet<NodeId>): ConfirmedReads | undefined {
    const round = this.#round;
    if (round === undefined || !hasQuorum(voters, round.acknowledged)) return undefined;
    this.#round = undefined;
    return round;
  }

  /** Discards all requests in a new term, because they can't be confirmed any more. The numbering continues. */
  reset(): void {
    this.#waiting = [];
    this.#round = undefined;
  }
}
