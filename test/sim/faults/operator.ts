import { sleep } from '../../../src/lib/io/clock.ts';
import type { Member as MemberRow } from '../../../src/proto/generated/etcd_rpc.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import { type Reply, RpcClient } from '../clients/rpc-client.ts';
import { joinCluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';

const TIMEOUT_MS = 8_000;
const MAX_MACHINES = 8;
const MIN_VOTERS = 3;
const MAX_WIPES = 1;
/** The longest pause between adding a member and removing the one that it replaces. */
const MAX_JOIN_MS = 2_000;

/** The cluster's operator: compacts, defragments, transfers leadership and changes members, one action at a time. */
export class Operator {
  readonly #world: World;
  readonly #prng: Prng;
  readonly #rpc: RpcClient;
  #busy = false;
  #wipes = 0;

  constructor(world: World, prng: Prng) {
    this.#world = world;
    this.#prng = prng;
    this.#rpc = new RpcClient(world, prng);
  }

  /** Whether a membership change is in progress. */
  get busy(): boolean {
    return this.#busy;
  }

  transfer(): void {
    const { leader, machines } = this.#world;
    const target = machines[this.#prng.below(machines.length)];
    if (leader === undefined || target === undefined || target === leader) return;
    this.#world.trace.add('ops', `transfer leadership from ${leader.name} to ${target.name}`);
    void this.#rpc
      .call(leader, TIMEOUT_MS, (member) => member.moveLeader(target.id))
      .then((reply) => this.#traceReply(`leadership to ${target.name}`, reply));
  }

  compact(): void {
    const { history } = this.#world;
    const revision = Math.max(1, history.model.head - this.#prng.below(30));
    const machine = this.#world.anyMachine(this.#prng);
    this.#world.trace.add('ops', `compact to ${revision} at ${machine.name}`);
    void this.#rpc
      .call(machine, TIMEOUT_MS, (member) => member.compact({ revision, physical: this.#prng.chance(0.5) }))
      .then((reply) => this.#traceReply(`compaction to ${revision}`, reply));
    void this.#rpc
      .call(machine, TIMEOUT_MS, (member) => member.defragment())
      .then((reply) => this.#traceReply(`defragmentation of ${machine.name}`, reply));
  }

  addLearner(): void {
    this.#runIfIdle(() => this.#add(true));
  }

  addVoter(): void {
    this.#runIfIdle(() => this.#add(false));
  }

  promote(): void {
    this.#runIfIdle(async () => {
      const learner = (await this.#members())?.find(({ isLearner }) => isLearner);
      if (learner === undefined) return;
      const reply = await this.#onAnyMachine((machine) =>
        this.#rpc.call(machine, TIMEOUT_MS, (member) => member.membership.promote({ ID: learner.ID })),
      );
      this.#traceReply(`promotion of ${this.#nameOf(learner)}`, reply);
    });
  }

  update(): void {
    this.#runIfIdle(async () => {
      const members = await this.#members();
      const chosen = members?.[this.#prng.below(members.length)];
      const machine = this.#world.machines.find(({ url }) =>
        chosen?.peerURLs.some((peerUrl) => peerUrl.startsWith(url)),
      );
      if (chosen === undefined || machine === undefined) return;
      const peerURLs = this.#prng.chance(0.5) ? [machine.url] : [machine.otherUrl];
      const reply = await this.#onAnyMachine((via) =>
        this.#rpc.call(via, TIMEOUT_MS, (member) => member.membership.update({ ID: chosen.ID, peerURLs })),
      );
      this.#traceReply(`${machine.name} to ${peerURLs.join()}`, reply);
    });
  }

  remove(): void {
    this.#runIfIdle(async () => {
      const members = await this.#members();
      if (members === undefined || members.filter(({ isLearner }) => !isLearner).length <= MIN_VOTERS) return;
      const chosen = members[this.#prng.below(members.length)];
      if (chosen !== undefined) await this.#remove(chosen);
    });
  }

  replace(): void {
    this.#runIfIdle(() => this.#replace(() => this.#world.anyMachine(this.#prng)));
  }

  replaceLeader(): void {
    this.#runIfIdle(() => this.#replace(() => this.#world.leader));
  }

  /** Replaces a disk by an empty one. The member starts as if new, is rejected, and is then replaced properly. */
  wipe(): void {
    this.#runIfIdle(async () => {
      const machine = this.#world.anyMachine(this.#prng);
      if (machine.member === undefined || machine.removed || this.#wipes >= MAX_WIPES) return;
      this.#wipes++;
      const { id } = machine;
      machine.wipe();
      await sleep(this.#world.clock, 2_000 + this.#prng.float() * 3_000);
      const row = (await this.#members())?.find(({ ID }) => ID === id);
      if (row === undefined || !(await this.#remove(row))) return;
      await this.#join(machine, false);
    });
  }

  #runIfIdle(work: () => Promise<void>): void {
    if (this.#busy) return;
    this.#busy = true;
    void work().finally(() => {
      this.#busy = false;
    });
  }

  async #add(isLearner: boolean): Promise<void> {
    if (this.#world.machines.length >= MAX_MACHINES) return;
    await this.#join(this.#world.newMachine(), isLearner);
  }

  /** Adds a voter unless there is one to spare, and then removes a member through any member, including itself. */
  async #replace(choose: () => Machine | undefined): Promise<void> {
    const hasSpareVoter = (members: readonly MemberRow[] | undefined) =>
      (members ?? []).filter(({ isLearner }) => !isLearner).length > MIN_VOTERS;
    if (!hasSpareVoter(await this.#members())) await this.#add(false);
    await sleep(this.#world.clock, this.#prng.float() * MAX_JOIN_MS);
    const members = await this.#members();
    const id = choose()?.id;
    const row = members?.find(({ ID }) => ID === id);
    if (row !== undefined && hasSpareVoter(members)) await this.#remove(row);
  }

  /** Adds a member for an empty machine, and starts it there. */
  async #join(machine: Machine, isLearner: boolean): Promise<void> {
    const peerURLs = [machine.url];
    const reply = await this.#onAnyMachine((via) =>
      this.#rpc.call(via, TIMEOUT_MS, (member) => member.membership.add({ peerURLs, isLearner })),
    );
    this.#traceReply(`${machine.name} added${isLearner ? ' as a learner' : ''}`, reply);
    if (reply.kind === 'unreachable' || reply.kind === 'error') {
      if (reply.kind === 'unreachable' || reply.error.code !== 'unavailable') return;
    }
    // If the response was lost, the member list shows whether the member was added.
    const members = reply.kind === 'ok' ? reply.response.members : await this.#members();
    const row = members?.find((peerUrl) => peerUrl.peerURLs.includes(machine.url));
    if (members === undefined || row === undefined) return;
    joinCluster(machine, members, row.ID);
    machine.removed = false;
    machine.wiped = false;
    this.#world.addMachine(machine);
    machine.reset();
    machine.start();
  }

  /** Returns false if the member may still exist. */
  async #remove(row: MemberRow): Promise<boolean> {
    const machine = this.#world.machines.find(({ id }) => id === row.ID);
    if (machine !== undefined) machine.removed = true;
    const reply = await this.#onAnyMachine((via) =>
      this.#rpc.call(via, TIMEOUT_MS, (member) => member.membership.remove({ ID: row.ID })),
    );
    this.#traceReply(`${this.#nameOf(row)} removed`, reply);
    const members = await this.#members();
    const isRemoved = members?.every(({ ID }) => ID !== row.ID) === true;
    if (members !== undefined) this.#checkRemovalReply(row, reply, isRemoved);
    if (machine === undefined) return isRemoved;
    if (members !== undefined) machine.removed = isRemoved;
    if (reply.kind === 'timeout') machine.mayBeRemoved = true;
    // The process may have exited meanwhile, and a member that was to be removed isn't restarted automatically.
    if (!machine.removed && !machine.wiped) machine.start();
    if (isRemoved && !machine.wiped)
      await sleep(this.#world.clock, 3_000).then(() => this.#world.retire(machine));
    return isRemoved;
  }

  /** Only a fault may keep the operator from learning that a member was removed. */
  #checkRemovalReply(row: MemberRow, { kind }: Reply<unknown>, isRemoved: boolean): void {
    const { profile, violations } = this.#world;
    if (kind === 'ok' ? isRemoved : !isRemoved || !profile.isFaultless) return;
    violations.add(
      'a removal reports its outcome',
      `${this.#nameOf(row)} is ${isRemoved ? 'removed' : 'still a member'}, but the reply was: ${kind}`,
    );
  }

  async #members(): Promise<MemberRow[] | undefined> {
    for (let attempt = 0; attempt < 5; attempt++) {
      const reply = await this.#onAnyMachine((machine) =>
        this.#rpc.call(machine, TIMEOUT_MS, (member) => member.memberList({ linearizable: true })),
      );
      if (reply.kind === 'ok') return reply.response.members;
      await sleep(this.#world.clock, 500);
    }
    return undefined;
  }

  #onAnyMachine<T>(call: (machine: Machine) => Promise<Reply<T>>): Promise<Reply<T>> {
    return call(this.#world.anyMachine(this.#prng));
  }

  #nameOf({ ID, peerURLs }: MemberRow): string {
    return this.#world.machines.find(({ id }) => id === ID)?.name ?? peerURLs.join();
  }

  #traceReply(action: string, reply: Reply<unknown>): void {
    const detail = reply.kind === 'error' ? `: ${reply.error.message}` : '';
    this.#world.trace.add('ops', `${action}: ${reply.kind}${detail}`);
  }
}
