import { assert, type ConfetdError, etcdError, type Thenable, unreachable } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import type { RequestId } from '../../../proto/generated/member.ts';
import type { Principal } from '../../auth/index.ts';
import type { ProposalRejection } from '../../raft/index.ts';
import { encodeRequest, type RequestKind } from '../log/entry-codec.ts';

const NO_DATA = Buffer.alloc(0);
const INITIAL_SLOTS = 256;

/** A proposal's result, which is kept until a caller awaits it. */
type ProposalResult = { readonly response: unknown } | { readonly error: ConfetdError };

/**
 * A request on its way through the log. It is also the thenable for its own result, so that a put allocates no promise.
 * The type of the response depends on the request.
 */
export class Proposal implements Thenable<unknown> {
  readonly sequence: number;
  /** The encoded request. */
  readonly data: Buffer;
  /** The request is valid only in this term, because its leader decided on it; 0 if any leader may handle it. */
  readonly requiredTerm: number;
  readonly deadlineMs: number;
  /** Term of the leader that received it; 0 while it waits for one. */
  term = 0;
  /** Whether it may be sent to another leader once it is certain that the first one has dropped it. */
  isRetryable: boolean;
  #onResolved: ((response: unknown) => void) | undefined = undefined;
  #onRejected: ((error: ConfetdError) => void) | undefined = undefined;
  #result: ProposalResult | undefined = undefined;

  constructor(sequence: number, data: Buffer, requiredTerm: number, deadlineMs: number) {
    this.sequence = sequence;
    this.data = data;
    this.requiredTerm = requiredTerm;
    this.deadlineMs = deadlineMs;
    this.isRetryable = requiredTerm === 0;
  }

  // biome-ignore lint/suspicious/noThenProperty: proposals can be awaited.
  then(onResolved: (response: unknown) => void, onRejected: (error: ConfetdError) => void): void {
    assert(this.#onResolved === undefined, 'only one caller can wait for a proposal');
    this.#onResolved = onResolved;
    this.#onRejected = onRejected;
    const result = this.#result;
    if (result === undefined) return;
    if ('error' in result) onRejected(result.error);
    else onResolved(result.response);
  }

  /** Called when the proposal's entry has been applied. Either this or {@link reject} is called, once. */
  resolve(response: unknown): void {
    if (this.#onResolved === undefined) this.#result = { response };
    else this.#onResolved(response);
  }

  reject(error: ConfetdError): void {
    if (this.#onRejected === undefined) this.#result = { error };
    else this.#onRejected(error);
  }
}

/**
 * This member's proposals that aren't applied yet. A proposal's ID contains this member, the number of its starts
 * (`boot`) and a sequence number, so an entry from an earlier run of this process never resolves a request of this one.
 *
 * A proposal is sent to one leader, in one term. Terms never decrease along a log. So once an entry with a newer term
 * is applied here, proposals that were sent to older leaders and haven't been applied never will be. Only then are they
 * sent to the next leader.
 */
export class PendingProposals {
  readonly #proposer: { readonly member: bigint; readonly boot: number };
  readonly #timeoutMs: number;
  /** A ring buffer: a proposal's slot is its sequence modulo the length, which is a power of two. */
  #slots = Array.from<Proposal | undefined>({ length: INITIAL_SLOTS });
  #size = 0;
  #queue: Proposal[] = [];
  #bytes = 0;
  #sequence = 0;
  #failures = 0;
  /** Term of the newest applied entry. */
  #appliedTerm = 0;

  constructor(proposer: { member: bigint; boot: number }, timeoutMs: number) {
    this.#proposer = proposer;
    this.#timeoutMs = timeoutMs;
  }

  get size(): number {
    return this.#size;
  }

  /** Total size of the pending requests, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Number of requests that were rejected, were lost in a leader change, or timed out. */
  get failures(): number {
    return this.#failures;
  }

  /**
   * Assigns an ID to a request and encodes it. The proposal settles when its entry has been applied, or when the
   * request has failed. See {@link Proposal.requiredTerm}.
   */
  register(
    kind: RequestKind,
    principal: Principal,
    requiredTerm: number,
    clock: Pick<Clock, 'monotonicMs' | 'wallMs'>,
  ): Proposal {
    const sequence = this.#nextSequence();
    const data = encodeRequest(this.#idOf(sequence), kind, principal, Math.floor(clock.wallMs()));
    return this.#add(new Proposal(sequence, data, requiredTerm, clock.monotonicMs() + this.#timeoutMs));
  }

  /** Registers a request that the caller encodes and passes to raft itself, in this term. It is never retried. */
  registerSent(term: number, nowMs: number): Proposal {
    const proposal = new Proposal(this.#nextSequence(), NO_DATA, term, nowMs + this.#timeoutMs);
    proposal.term = term;
    return this.#add(proposal);
  }

  idOf({ sequence }: Proposal): RequestId {
    return this.#idOf(sequence);
  }

  #idOf(sequence: number): RequestId {
    const { member, boot } = this.#proposer;
    return { member, boot, sequence };
  }

  /** Skips slots that are still occupied from the previous pass around the ring. */
  #nextSequence(): number {
    if (this.#size * 2 > this.#slots.length) this.#grow();
    do this.#sequence++;
    while (this.#slots[this.#slotOf(this.#sequence)] !== undefined);
    return this.#sequence;
  }

  #slotOf(sequence: number): number {
    return sequence & (this.#slots.length - 1);
  }

  #grow(): void {
    const pending = [...this.#all()];
    this.#slots = Array.from({ length: this.#slots.length * 2 });
    for (const proposal of pending) this.#slots[this.#slotOf(proposal.sequence)] = proposal;
  }

  #add(proposal: Proposal): Proposal {
    this.#slots[this.#slotOf(proposal.sequence)] = proposal;
    this.#size++;
    this.#bytes += proposal.data.length;
    return proposal;
  }

  /** Yields all pending proposals: oldest first, except for those from an earlier pass around the ring. */
  *#all(): Generator<Proposal, void> {
    const slots = this.#slots;
    const first = this.#sequence + 1;
    for (let at = 0; at < slots.length; at++) {
      const proposal = slots[(first + at) & (slots.length - 1)];
      if (proposal !== undefined) yield proposal;
    }
  }

  /** Queues the proposal until a leader can receive it. */
  enqueue(proposal: Proposal): void {
    this.#queue.push(proposal);
  }

  /**
   * Removes and returns all proposals that wait for a leader. The caller must send them or {@link requeue} the rest.
   */
  dequeueAll(): readonly Proposal[] {
    if (this.#queue.length === 0) return this.#queue;
    const queued = this.#queue;
    this.#queue = [];
    return queued;
  }

  /**
   * Puts proposals that no leader has received back at the head of the queue, except those that have failed meanwhile.
   */
  requeue(proposals: readonly Proposal[]): void {
    this.#queue = [...proposals, ...this.#queue].filter(
      (proposal) => this.#slots[this.#slotOf(proposal.sequence)] === proposal,
    );
  }

  /** Called when an entry of this term has been applied. */
  applied(term: number): void {
    if (term <= this.#appliedTerm) return;
    this.#appliedTerm = term;
    for (const proposal of this.#all()) {
      if (proposal.term === 0 || proposal.term >= term) continue;
      if (proposal.isRetryable) {
        proposal.term = 0;
        this.#queue.push(proposal);
      } else {
        this.fail(proposal, etcdError('leaderChanged'));
      }
    }
  }

  /**
   * Called when a snapshot replaces the state. It is unknown whether the snapshot includes the proposals sent up to
   * this term.
   */
  snapshotInstalled(term: number): void {
    for (const proposal of this.#all()) {
      if (proposal.term !== 0 && proposal.term <= term) proposal.isRetryable = false;
    }
  }

  /** Whether a proposal of this process waits for the entry with this ID. */
  has(id: RequestId | undefined): boolean {
    return this.#find(id) !== undefined;
  }

  /** Removes and returns the proposal that an applied entry belongs to, if this process proposed it. */
  remove(id: RequestId | undefined): Proposal | undefined {
    const proposal = this.#find(id);
    if (proposal !== undefined) this.#delete(proposal);
    return proposal;
  }

  #find(id: RequestId | undefined): Proposal | undefined {
    if (id === undefined || id.boot !== this.#proposer.boot || id.member !== this.#proposer.member)
      return undefined;
    const proposal = this.#slots[this.#slotOf(id.sequence)];
    return proposal?.sequence === id.sequence ? proposal : undefined;
  }

  /** Removes and rejects a proposal, and counts the failure. */
  fail(proposal: Proposal, error: ConfetdError): void {
    if (!this.#delete(proposal)) return;
    this.#failures++;
    proposal.reject(error);
  }

  /** Returns false if the proposal was no longer pending. */
  #delete(proposal: Proposal): boolean {
    const slot = this.#slotOf(proposal.sequence);
    if (this.#slots[slot] !== proposal) return false;
    this.#slots[slot] = undefined;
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
      this.fail(proposal, etcdError('timedOut'));
      expired = true;
    }
    if (expired) this.requeue([]);
  }

  /** Fails all proposals, because the member stops, halts or is stalled. */
  failAll(error: ConfetdError): void {
    this.#queue = [];
    for (const proposal of this.#all()) if (this.#delete(proposal)) proposal.reject(error);
  }
}

/** Converts raft's reason for rejecting a proposal into etcd's error. */
export function proposalError(reason: ProposalRejection): ConfetdError {
  switch (reason) {
    case 'uncommitted log is full':
      return etcdError('tooManyRequests');
    case 'leadership is being transferred':
      return etcdError('leaderChanged');
    case 'no leader':
    case 'not a voter':
      return etcdError('noLeader');
    default:
      return unreachable(reason);
  }
}
