import { type ConfState, type Message, MessageType } from '../../../../src/proto/generated/raft.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import type { RaftConfig } from '../../../../src/store/raft/types.ts';
import { bytes, confState } from './harness.ts';
import { Invariants } from './invariants.ts';
import { SimMember } from './sim-member.ts';

/** Members in memory on a network that delivers everything in order, unless a test partitions it. */
export class Cluster {
  readonly invariants = new Invariants();
  readonly members = new Map<bigint, SimMember>();
  readonly #prng: Prng;
  readonly #blockedLinks = new Set<string>();
  /** Returns whether the message may pass; for tests that lose particular ones. */
  filter: (message: Message) => boolean = () => true;

  constructor(size: number, overrides: Partial<RaftConfig> = {}, seed = 1) {
    this.#prng = new Prng(seed);
    for (const id of confState(size).voters) this.add(id, confState(size), overrides);
  }

  add(id: bigint, conf: ConfState, overrides: Partial<RaftConfig> = {}): SimMember {
    const random = () => this.#prng.uint32();
    const member = new SimMember(id, conf, this.invariants, { random, ...overrides });
    this.members.set(id, member);
    return member;
  }

  member(id: number): SimMember {
    const member = this.members.get(BigInt(id));
    if (member === undefined) throw new Error(`no member ${id}`);
    return member;
  }

  status(id: number) {
    return this.member(id).raft.status;
  }

  get leader(): SimMember | undefined {
    let leader: SimMember | undefined;
    for (const member of this.members.values()) {
      if (member.isLeader && (leader === undefined || member.raft.status.term > leader.raft.status.term))
        leader = member;
    }
    return leader;
  }

  /** No message passes between the groups. */
  partition(...groups: number[][]): void {
    this.#blockedLinks.clear();
    for (const group of groups) {
      for (const other of groups) {
        if (group === other) continue;
        for (const from of group) for (const to of other) this.#blockedLinks.add(`${from}>${to}`);
      }
    }
  }

  heal(): void {
    this.#blockedLinks.clear();
  }

  /** Processes and delivers everything until the cluster is idle. */
  stabilize(): void {
    for (let round = 0; round < 10_000; round++) {
      let busy = false;
      for (const member of this.members.values()) {
        if (!member.alive) continue;
        member.pump();
        while (member.isWriting) member.finishWrite();
        member.apply();
        while (member.isWriting) member.finishWrite();
        member.finishFetch();
        for (const message of member.outbox.splice(0)) {
          busy = true;
          this.#deliver(message);
        }
        busy ||= member.isWriting || member.hasToApply || member.isFetching;
      }
      if (!busy) return;
    }
    throw new Error('the cluster did not stabilize');
  }

  #deliver(message: Message): void {
    const { from, to, type } = message;
    const target = this.members.get(to);
    const passes = target?.alive === true && !this.#blockedLinks.has(`${from}>${to}`) && this.filter(message);
    if (type === MessageType.SNAP) this.members.get(from)?.raft.reportSnapshot(to, passes);
    if (passes) target?.raft.step(message);
  }

  /** Ticks every member and stabilizes the cluster. */
  tick(times = 1): void {
    for (let time = 0; time < times; time++) {
      for (const member of this.members.values()) if (member.alive) member.raft.tick();
      this.stabilize();
    }
  }

  elect(id: number): void {
    this.member(id).raft.campaign();
    this.stabilize();
    if (!this.member(id).isLeader) throw new Error(`member ${id} wasn't elected`);
  }

  propose(id: number, ...data: string[]): void {
    const rejection = this.member(id).raft.propose(data.map(bytes));
    if (rejection !== undefined) throw new Error(rejection);
    this.stabilize();
  }

  histories(): string[][] {
    return [...this.members.values()].map(({ history }) => history);
  }
}
