import { EntryType, type Message, MessageType } from '../../../proto/generated/raft.ts';
import { createMessage, NONE, type ProposalRejection, type RawNode } from '../../raft/index.ts';
import type { Transport } from '../../transport/index.ts';
import { type PendingProposals, type Proposal, proposalError } from './proposals.ts';

/** Approximate limit for the entry data in one message to the leader; a single larger proposal may exceed it. */
const MAX_MESSAGE_BYTES = 1024 * 1024;
/** Sequence numbers of messages that are reserved for one run of the process. */
const SEQUENCES_PER_BOOT = 2 ** 31;

export interface ProposalForwarderDeps {
  readonly self: bigint;
  /** The number of times that this member has been started. */
  readonly boot: number;
  readonly raft: Pick<RawNode, 'propose' | 'status' | 'term'>;
  readonly proposals: PendingProposals;
  readonly transport: Pick<Transport, 'activeSince' | 'send'>;
}

/**
 * Passes proposals to the leader: to raft if this member is the leader, otherwise in PROP messages. Without a leader
 * they wait. The network may duplicate and reorder messages, but each is accepted at most once: it carries the leader's
 * term and a sequence number, and the leader ignores a message whose number isn't higher than the last one.
 */
export class ProposalForwarder {
  readonly #deps: ProposalForwarderDeps;
  #sequence = 0;
  /** Member ID → the sequence number of the last message that was accepted from it. */
  readonly #lastAccepted = new Map<bigint, number>();

  constructor(deps: ProposalForwarderDeps) {
    this.#deps = deps;
  }

  /** Passes on all queued proposals. */
  flush(): void {
    const { raft, proposals } = this.#deps;
    const { term } = raft;
    const queued = this.#rejectStale(proposals.dequeueAll(), term);
    if (queued.length === 0) return;
    const rejection = raft.propose(queued.map(({ data }) => data));
    if (rejection === undefined) {
      for (const proposal of queued) proposal.term = term;
    } else if (rejection === 'uncommitted log is full') {
      this.#proposeIndividually(queued, term);
    } else if (rejection === 'leadership is being transferred') {
      // A transfer takes an election timeout at most. The next leader gets the proposals.
      proposals.requeue(queued);
    } else {
      this.#forward(queued);
    }
  }

  /** Rejects proposals that are valid only in another term, because the decisions behind them may be outdated. */
  #rejectStale(queued: readonly Proposal[], term: number): readonly Proposal[] {
    if (queued.every(({ requiredTerm }) => requiredTerm === 0 || requiredTerm === term)) return queued;
    return queued.filter((proposal) => {
      const isStale = proposal.requiredTerm !== 0 && proposal.requiredTerm !== term;
      if (isStale) this.#reject(proposal, 'no leader');
      return !isStale;
    });
  }

  /** Raft accepts a batch completely or not at all. When it is rejected, its proposals are tried one by one. */
  #proposeIndividually(queued: readonly Proposal[], term: number): void {
    for (const proposal of queued) {
      proposal.term = term;
      const rejection = this.#deps.raft.propose([proposal.data]);
      if (rejection !== undefined) this.#reject(proposal, rejection);
    }
  }

  /** Fails a proposal for a reason that waiting doesn't resolve. */
  #reject(proposal: Proposal, reason: ProposalRejection): void {
    this.#deps.proposals.fail(proposal, proposalError(reason));
  }

  #forward(queued: readonly Proposal[]): void {
    const { raft, proposals, transport } = this.#deps;
    const { leader, term, id } = raft.status;
    if (leader === NONE || leader === id || transport.activeSince(leader) === undefined) {
      proposals.requeue(queued);
      return;
    }
    const messages: Message[] = [];
    let bytes = Number.POSITIVE_INFINITY;
    for (const proposal of queued) {
      const { data, requiredTerm } = proposal;
      if (requiredTerm !== 0) {
        this.#reject(proposal, 'no leader');
        continue;
      }
      if (bytes + data.length > MAX_MESSAGE_BYTES) {
        messages.push(this.#message(leader, term));
        bytes = 0;
      }
      bytes += data.length;
      proposal.term = term;
      messages.at(-1)?.entries.push({ type: EntryType.NORMAL, term: 0, index: 0, data });
    }
    transport.send(messages);
  }

  #message(to: bigint, term: number): Message {
    const { self, boot } = this.#deps;
    const index = boot * SEQUENCES_PER_BOOT + ++this.#sequence;
    return createMessage(MessageType.PROP, to, self, term, { index });
  }

  /**
   * Handles a PROP message from another member. Proposals that raft rejects are dropped, as if the network had lost
   * them.
   */
  receive({ from, term, index, entries }: Message): void {
    const { raft } = this.#deps;
    if (term !== raft.term || index <= (this.#lastAccepted.get(from) ?? 0)) return;
    const data = entries.map((entry) => entry.data);
    const rejection = raft.propose(data);
    if (rejection === 'uncommitted log is full') {
      for (const entryData of data) raft.propose([entryData]);
    }
    this.#lastAccepted.set(from, index);
  }

  /** Forgets removed members. */
  retainMembers(members: ReadonlySet<bigint>): void {
    for (const id of this.#lastAccepted.keys()) if (!members.has(id)) this.#lastAccepted.delete(id);
  }
}
