import {
  type ConfChange,
  ConfChangeType,
  type ConfState,
  type Entry,
  EntryType,
  type HardState,
  type Message,
  MessageType,
} from '../../../../src/proto/generated/raft.ts';
import { createMessage } from '../../../../src/store/raft/message.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { RawNode } from '../../../../src/store/raft/rawnode.ts';
import type { RaftConfig, Ready } from '../../../../src/store/raft/types.ts';
import { TestStorage } from './storage.ts';

export const bytes = (text: string): Buffer => Buffer.from(text);

export function entry(index: number, term: number, data = `${index}/${term}`): Entry {
  return { type: EntryType.NORMAL, index, term, data: bytes(data) };
}

/** Entries from index `first` on, one for each term given. */
export function entries(first: number, ...terms: number[]): Entry[] {
  return terms.map((term, at) => entry(first + at, term));
}

export function message(type: MessageType, from: number, fields: Partial<Message> = {}): Message {
  return createMessage(type, 1n, BigInt(from), 1, fields);
}

export function confState(voters: number, learners: readonly bigint[] = []): ConfState {
  return { voters: Array.from({ length: voters }, (_, at) => BigInt(at + 1)), learners: [...learners] };
}

export function confChange(type: ConfChangeType, nodeId: bigint): ConfChange {
  return { id: 1n, type, nodeId, context: Buffer.alloc(0) };
}

export const ADD = ConfChangeType.ADD_NODE;
export const ADD_LEARNER = ConfChangeType.ADD_LEARNER_NODE;
export const REMOVE = ConfChangeType.REMOVE_NODE;

export const NO_HARD_STATE: HardState = { term: 0, vote: 0n, commit: 0 };

export function config(overrides: Partial<RaftConfig> = {}): RaftConfig {
  const prng = new Prng(1);
  return {
    id: 1n,
    electionTicks: 10,
    heartbeatTicks: 1,
    storage: new TestStorage(),
    hardState: NO_HARD_STATE,
    confState: confState(1),
    applied: 0,
    maxMessageBytes: 1 << 20,
    maxInflightMessages: 256,
    maxInflightBytes: 1 << 24,
    maxUncommittedBytes: 1 << 24,
    maxCommittedBytes: 1 << 20,
    random: () => prng.uint32(),
    ...overrides,
  };
}

/** One member; the test plays the rest of the cluster. */
export class SingleNode {
  readonly raft: RawNode;
  readonly storage: TestStorage;
  readonly readies: Ready[] = [];

  constructor(overrides: Partial<RaftConfig> & { log?: readonly Entry[] } = {}) {
    const { log = [], ...rest } = overrides;
    this.storage = new TestStorage();
    this.storage.append(log);
    this.raft = new RawNode(config({ storage: this.storage, ...rest }));
  }

  /** Processes every Ready synchronously and returns the messages that were sent. */
  run(): Message[] {
    const sent: Message[] = [];
    while (this.raft.hasReady()) {
      const ready = this.raft.ready();
      this.readies.push(ready);
      sent.push(...ready.messages);
      if (ready.append !== undefined) {
        if (ready.append.snapshot !== undefined) this.storage.applySnapshot(ready.append.snapshot);
        this.storage.append(ready.append.entries);
        this.raft.appended(ready.append);
        sent.push(...ready.append.messages);
      }
      const last = ready.committed.at(-1);
      if (last !== undefined) this.raft.applied(last.index);
    }
    return sent;
  }

  step(type: MessageType, from: number, fields: Partial<Message> = {}): Message[] {
    this.raft.step(message(type, from, { term: this.raft.status.term, ...fields }));
    return this.run();
  }

  tick(times: number): Message[] {
    for (let time = 0; time < times; time++) this.raft.tick();
    return this.run();
  }

  /** Wins an election with the votes of all other voters, and returns the messages sent as leader. */
  becomeLeader(): Message[] {
    this.raft.campaign();
    this.run();
    const others = this.raft.status.confState.voters.filter((id) => id !== 1n);
    const nextTerm = this.raft.status.term + 1;
    for (const id of others) this.step(MessageType.PRE_VOTE_RESP, Number(id), { term: nextTerm });
    const sent: Message[] = [];
    for (const id of others) sent.push(...this.step(MessageType.VOTE_RESP, Number(id), { term: nextTerm }));
    return sent;
  }

  /** The follower acknowledges the leader's whole log. */
  acknowledge(from: number): Message[] {
    return this.step(MessageType.APP_RESP, from, { index: this.raft.status.lastIndex });
  }

  get committed(): Entry[] {
    return this.readies.flatMap(({ committed }) => [...committed]);
  }
}
