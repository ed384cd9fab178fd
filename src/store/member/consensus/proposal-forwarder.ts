import { EntryType, type Message, MessageType } from '../../../proto/generated/raft.js';
import type { RawNode } from '../../raft/index.js';
import { createMessage, NONE, type ProposalRejection } from '../../raft/index.js';
import type { Transport } from '../../transport/index.js';
import { proposalRefusal } from '../log/member-changes.js';
import type { Proposal } from './proposal.js';
import type { Proposals } from './proposals.js';

/** Approximate limit for the entry data in one message to the leader; a single larger proposal may exceed it. */
const MAX_MESSAGE_BYTES = 1024 * 1024;
/** Message numbers reserved for one run of the process. */
const NUMBERS_PER_BOOT = 2 ** 31;

export interface ProposalForwarderParts {
  readonly self: bigint;
  /** Counts the starts of this member. */
  readonly boot: number;
  readonly raft: Pick<RawNode, 'propose' | 'status' | 'term'>;
  readonly proposals: Proposals;
  readonly transport: Pick<Transport, 'activeSince' | 'send'>;
}

/**
 * Passes proposals to the leader: to raft if this member leads, otherwise in PROP messages. Without a leader they wait.
 * Networks repeat and reorder messages, but each counts at most once: it carries the leader's term and an increasing
 * number, and the leader ignores a message whose number isn't higher than the last one.
 */
export class ProposalForwarder {
  readonly #parts: ProposalForwarderParts;
  #number = 0;
  /** Number of the last message accepted from each member. */
  readonly #taken = new Map<bigint, number>();

  constructor(parts: ProposalForwarderParts) {
    this.#parts = parts;
  }

  /** Passes on all queued proposals. */
  run(): void {
    const { raft, proposals } = this.#parts;
    const { term } = raft;
    const queued = this.#refuseLate(proposals.takeQueued(), term);
    if (queued.length === 0) return;
    const refusal = raft.propose(queued.map(({ data }) => data));
    if (refusal === undefined) {
      for (const proposal of queued) proposal.term = term;
    } else if (refusal === 'uncommitted log is full') {
      this.#oneByOne(queued, term);
    } else if (refusal === 'leadership is being transferred') {
      // This takes an election timeout at most. The next leader gets them.
      proposals.putBack(queued);
    } else {
      this.#forward(queued);
    }
  }

  /** Refuses proposals that the leader of another term had decided on: they may be outdated. */
  #refuseLate(queued: readonly Proposal[], term: number): readonly Proposal[] {
    if (queued.every(({ boundTo }) => boundTo === 0 || boundTo === term)) return queued;
    return queued.filter((proposal) => {
      const late = proposal.boundTo !== 0 && proposal.boundTo !== term;
      if (late) this.#refuse(proposal, 'no leader');
      return !late;
    });
  }

  /** Raft accepts a batch completely or not at all. When it is refused, its proposals are tried one by one. */
  #oneByOne(queued: readonly Proposal[], term: number): void {
    for (const proposal of queued) {
      proposal.term = term;
      const refused = this.#parts.raft.propose([proposal.data]);
      if (refused !== undefined) this.#refuse(proposal, refused);
    }
  }

  /** Raft refused the proposal for a reason that waiting doesn't remove. */
  #refuse(proposal: Proposal, why: ProposalRejection): void {
    this.#parts.proposals.refuse(proposal, proposalRefusal(why));
  }

  #forward(queued: readonly Proposal[]): void {
    const { raft, proposals, transport } = this.#parts;
    const { leader, term, id } = raft.status;
    if (leader === NONE || leader === id || transport.activeSince(leader) === undefined) {
      proposals.putBack(queued);
      return;
    }
    const messages: Message[] = [];
    let bytes = Number.POSITIVE_INFINITY;
    for (const proposal of queued) {
      const { data, boundTo } = proposal;
      if (boundTo !== 0) {
        this.#refuse(proposal, 'no leader');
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
    const { self, boot } = this.#parts;
    const index = boot * NUMBERS_PER_BOOT + ++this.#number;
    return createMessage(MessageType.PROP, to, self, term, { index });
  }

  /**
   * Handles a PROP message from another member. Proposals that raft refuses are lost, as if the network had lost them.
   */
  receive({ from, term, index, entries }: Message): void {
    const { raft } = this.#parts;
    if (term !== raft.term || index <= (this.#taken.get(from) ?? 0)) return;
    const data = entries.map((entry) => entry.data);
    const refusal = raft.propose(data);
    if (refusal === 'uncommitted log is full') {
      for (const one of data) raft.propose([one]);
    }
    this.#taken.set(from, index);
  }

  /** Forgets removed members. */
  keepOnly(members: ReadonlySet<bigint>): void {
    for (const id of this.#taken.keys()) if (!members.has(id)) this.#taken.delete(id);
  }
}
