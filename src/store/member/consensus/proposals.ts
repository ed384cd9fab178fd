import type { ConfetdError } from '../../../lib/index.js';
import { etcdError } from '../../../lib/index.js';
import type { Clock } from '../../../lib/io/index.js';
import type { RequestId } from '../../../proto/generated/member.js';
import type { Author } from '../../auth/index.js';
import { encodeRequest, type RequestKind } from '../log/entry-codec.js';
import { Proposal } from './proposal.js';

const NO_DATA = Buffer.alloc(0);
const FIRST_PLACES = 256;

/**
 * Proposals on their way through the log. A proposal's ID contains this member, its boot counter and the sequence, so an
 * entry from an earlier run of this process never answers a request of this one.
 *
 * A proposal is sent to one leader, in one term. Terms never decrease along a log. So once an entry with a newer term
 * is applied here, proposals that were sent to older leaders and haven't been applied never will be. Only then are they
 * sent to the next leader.
 */
export class Proposals {
  readonly #origin: { readonly member: bigint; readonly boot: number };
  readonly #timeoutMs: number;
  /** A ring: a proposal's place is its sequence modulo the length, which is a power of two. */
  #waiting = Array.from<Proposal | undefined>({ length: FIRST_PLACES });
  #size = 0;
  #queue: Proposal[] = [];
  #bytes = 0;
  #sequence = 0;
  #failures = 0;
  /** Term of the newest applied entry. */
  #appliedTerm = 0;

  constructor(origin: { member: bigint; boot: number }, timeoutMs: number) {
    this.#origin = origin;
    this.#timeoutMs = timeoutMs;
  }

  get size(): number {
    return this.#size;
  }

  /** Total size of the waiting requests, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Number of requests that raft refused, that were lost with a leader, or that took too long. */
  get failures(): number {
    return this.#failures;
  }

  /**
   * Assigns an ID to a request and encodes it. The proposal has an outcome when its entry has been applied, or when the
   * request has failed. `boundTo` as in {@link Proposal}.
   */
  register(
    kind: RequestKind,
    author: Author,
    boundTo: number,
    clock: Pick<Clock, 'monotonicMs' | 'wallMs'>,
  ): Proposal {
    const sequence = this.#nextSequence();
    const data = encodeRequest(this.#idOf(sequence), kind, author, Math.floor(clock.wallMs()));
    return this.#wait(new Proposal(sequence, data, boundTo, clock.monotonicMs() + this.#timeoutMs));
  }

  /** For a request that the caller encodes and passes to raft itself, in this term. It is never repeated. */
  registerSent(term: number, nowMs: number): Proposal {
    const proposal = new Proposal(this.#nextSequence(), NO_DATA, term, nowMs + this.#timeoutMs);
    proposal.term = term;
    return this.#wait(proposal);
  }

  idOf({ sequence }: Proposal): RequestId {
    return this.#idOf(sequence);
  }

  #idOf(sequence: number): RequestId {
    const { member, boot } = this.#origin;
    return { member, boot, sequence };
  }

  /** Skips the places of proposals that have been waiting since the previous lap. */
  #nextSequence(): number {
    if (this.#size * 2 > this.#waiting.length) this.#grow();
    do this.#sequence++;
    while (this.#waiting[this.#place(this.#sequence)] !== undefined);
    return this.#sequence;
  }

  #place(sequence: number): number {
    return sequence & (this.#waiting.length - 1);
  }

  #grow(): void {
    const waiting = [...this.#all()];
    this.#waiting = Array.from({ length: this.#waiting.length * 2 });
    for (const proposal of waiting) this.#waiting[this.#place(proposal.sequence)] = proposal;
  }

  #wait(proposal: Proposal): Proposal {
    this.#waiting[this.#place(proposal.sequence)] = proposal;
    this.#size++;
    this.#bytes += proposal.data.length;
    return proposal;
  }

  /** All that wait now: oldest first, except for those from before the last lap. */
  *#all(): Generator<Proposal, void> {
    const waiting = this.#waiting;
    const first = this.#sequence + 1;
    for (let at = 0; at < waiting.length; at++) {
      const proposal = waiting[(first + at) & (waiting.length - 1)];
      if (proposal !== undefined) yield proposal;
    }
  }

  /** Queues the proposal until a leader can receive it. */
  queue(proposal: Proposal): void {
    this.#queue.push(proposal);
  }

  /**
   * Removes and returns all proposals that wait for a leader. The caller must send them or {@link putBack} the rest.
   */
  takeQueued(): readonly Proposal[] {
    if (this.#queue.length === 0) return this.#queue;
    const queued = this.#queue;
    this.#queue = [];
    return queued;
  }

  /**
   * Puts proposals that no leader has received back at the head of the queue, except those that have failed meanwhile.
   */
  putBack(proposals: readonly Proposal[]): void {
    this.#queue = [...proposals, ...this.#queue].filter(
      (proposal) => this.#waiting[this.#place(proposal.sequence)] === proposal,
    );
  }

  /** Called when an entry of this term has been applied. */
  applied(term: number): void {
    if (term <= this.#appliedTerm) return;
    this.#appliedTerm = term;
    for (const proposal of this.#all()) {
      if (proposal.term === 0 || proposal.term >= term) continue;
      if (proposal.repeatable) {
        proposal.term = 0;
        this.#queue.push(proposal);
      } else {
        this.refuse(proposal, etcdError('leaderChanged'));
      }
    }
  }

  /**
   * Called when a snapshot replaces the state. It is unknown whether the snapshot includes the proposals sent up to
   * this term.
   */
  stateReplaced(term: number): void {
    for (const proposal of this.#all()) {
      if (proposal.term !== 0 && proposal.term <= term) proposal.repeatable = false;
    }
  }

  /** Removes and returns the proposal that an applied entry belongs to, if this process made it. */
  take(id: RequestId | undefined): Proposal | undefined {
    if (id === undefined || id.boot !== this.#origin.boot || id.member !== this.#origin.member)
      return undefined;
    const proposal = this.#waiting[this.#place(id.sequence)];
    return proposal?.sequence === id.sequence && this.#end(proposal) ? proposal : undefined;
  }

  /** Called when the proposal was refused and can't be in the log. */
  refuse(proposal: Proposal, error: ConfetdError): void {
    if (!this.#end(proposal)) return;
    this.#failures++;
    proposal.fail(error);
  }

  /** Returns false if it had ended before. */
  #end(proposal: Proposal): boolean {
    const place = this.#place(proposal.sequence);
    if (this.#waiting[place] !== proposal) return false;
    this.#waiting[place] = undefined;
    this.#size--;
    this.#bytes -= proposal.data.length;
    return true;
  }

  /** Fails proposals that have waited too long. Whether they will be applied is unknown. */
  expire(nowMs: number): void {
    if (this.#size === 0) return;
    let expired = false;
    for (const proposal of this.#all()) {
      if (proposal.deadlineMs > nowMs) continue;
      this.refuse(proposal, etcdError('timedOut'));
      expired = true;
    }
    if (expired) this.putBack([]);
  }

  /** Fails all proposals, because the member stops or halts. */
  failAll(error: ConfetdError): void {
    this.#queue = [];
    for (const proposal of this.#all()) if (this.#end(proposal)) proposal.fail(error);
  }
}
