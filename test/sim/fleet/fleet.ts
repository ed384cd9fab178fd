import { sleep } from '../../../src/lib/io/clock.ts';
import type { RequestOp } from '../../../src/proto/generated/etcd_rpc.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import type { MemoryFiles } from '../../unit/render/scenarios/support/memory-files.ts';
import { RolloutCheck } from '../check/rollout-check.ts';
import { WaitCheck } from '../check/wait-check.ts';
import { deleteOp, deleteRequest, putOp, putRequest } from '../clients/requests.ts';
import { RpcClient } from '../clients/rpc-client.ts';
import type { World } from '../world.ts';
import { DIRECTORY, RenderingHost } from './host.ts';
import { waitForHosts } from './waiter.ts';

/** The second key exists only at times. */
const KEYS = [`${DIRECTORY}/1`, `${DIRECTORY}/2`] as const;
const MAX_PARALLEL = 2;
const CHANGE_MS = 9_000;
const PUT_MS = 3_000;
const BAD_CHANGE_PROBABILITY = 0.3;
const TEMPLATE_PROBABILITY = 0.2;
/** The time in which a template reaches all hosts. */
const DEPLOY_MS = 10_000;
const FAULT_MS = 3_000;
/** With fewer faults, enough waits succeed. */
const FAULT_WITH_WAITS_MS = 10_000;
/** With waits, one host joins within this time. */
const JOIN_MS = 60_000;
/** With waits, this share of the faults is a host that leaves. Its service may stop later than it waits for. */
const LEAVE_PROBABILITY = 0.25;
const MAX_SERVICE_STOP_MS = 15_000;
/** Longer than the lease of a rollout slot. */
const MAX_OUTAGE_MS = 30_000;
/** About the number of file and service operations in one change. */
const CRASH_WITHIN_STEPS = 60;
/** Time until all hosts have the last change, including the expiry of the slots of hosts that were down. */
const CONVERGE_MS = 200_000;
const LAST_TEMPLATE = 'last';
const POLL_MS = 1_000;

/** Hosts that change the same service one after another, while they and the cluster fail. */
export class Fleet {
  readonly #world: World;
  readonly #prng: Prng;
  readonly #rpc: RpcClient;
  readonly #check: RolloutCheck;
  readonly #waitCheck: WaitCheck | undefined;
  readonly #hosts: readonly RenderingHost[];
  readonly #backups = new Map<RenderingHost, MemoryFiles>();
  #count = 0;

  constructor(world: World) {
    this.#world = world;
    this.#prng = world.fork();
    this.#rpc = new RpcClient(world, this.#prng);
    const { clock, violations, history, profile } = world;
    const parallel = 1 + this.#prng.below(MAX_PARALLEL);
    this.#check = new RolloutCheck(
      { clock, violations, model: history.model },
      { directory: DIRECTORY, parallel },
    );
    const waitCheck = profile.waitsForHosts
      ? new WaitCheck(violations, history.model, (revision) => this.#check.valuesAt(revision))
      : undefined;
    this.#waitCheck = waitCheck;
    this.#hosts = Array.from({ length: profile.hosts }, (_, at) => {
      const rate = 1 + (this.#prng.float() * 2 - 1) * profile.drift;
      const wallOffsetMs = (this.#prng.float() - 0.5) * 86_400_000;
      const name = `h${at + 1}`;
      const time = { rate, wallOffsetMs };
      return new RenderingHost(world, this.#check, { name, number: at + 1, parallel, time, waitCheck });
    });
  }

  /** Changes the keys and injects faults into the hosts until the faults end. */
  async run(): Promise<void> {
    await this.#putWithRetry('first');
    for (const [at, host] of this.#hosts.entries())
      if (at === 0 && this.#waitCheck !== undefined)
        this.#world.clock.schedule(this.#prng.float() * JOIN_MS, () => host.start());
      else host.start();
    await Promise.all([this.#change(), this.#injectFaults()]);
  }

  async #change(): Promise<void> {
    const { clock } = this.#world;
    while (this.#world.faulty) {
      await sleep(clock, this.#prng.float() * 2 * CHANGE_MS);
      if (!this.#world.faulty) return;
      if (this.#prng.chance(TEMPLATE_PROBABILITY)) this.#deploy();
      else void this.#wait(await this.#write(this.#randomChange()));
    }
  }

  /** Returns false if a wait has failed. */
  async #wait(revision: number | undefined): Promise<boolean> {
    if (revision === undefined || this.#waitCheck === undefined) return true;
    return await waitForHosts(this.#world, this.#waitCheck, this.#hosts, { revision, keys: KEYS });
  }

  #deploy(): void {
    const version = `t${++this.#count}${this.#prng.chance(BAD_CHANGE_PROBABILITY) ? '!all' : ''}`;
    for (const host of this.#hosts)
      this.#world.clock.schedule(this.#prng.float() ** 2 * DEPLOY_MS, () => {
        if (this.#world.faulty) host.deploy(version);
      });
  }

  #randomChange(): readonly RequestOp[] {
    const [first, second] = KEYS;
    if (this.#prng.chance(0.3)) return [deleteOp(deleteRequest(second))];
    const rejectedBy = this.#prng.chance(0.4) ? 'all' : this.#anyHost().label;
    const value = `v${++this.#count}${this.#prng.chance(BAD_CHANGE_PROBABILITY) ? `!${rejectedBy}` : ''}`;
    // Most changes replace a value that was rejected before.
    if (this.#prng.chance(0.3)) return [putOp(putRequest(second, value))];
    return [putOp(putRequest(first, value)), deleteOp(deleteRequest(second))];
  }

  /** Returns the revision if the change is certain to be stored. */
  async #write(success: readonly RequestOp[]): Promise<number | undefined> {
    const machine = this.#world.anyMachine(this.#prng);
    const request = { compare: [], success: [...success], failure: [] };
    const reply = await this.#rpc.call(machine, PUT_MS, async (member) => member.txn(request));
    const changes = success.map(({ request: op }) =>
      op?.$case === 'requestPut'
        ? `${op.value.key.toString()} = ${op.value.value.toString()}`
        : `without ${KEYS[1]}`,
    );
    this.#world.trace.add('ops', `${changes.join(', ')} at ${machine.name}: ${reply.kind}`);
    return reply.kind === 'ok' ? reply.response.header?.revision : undefined;
  }

  #anyHost(): RenderingHost {
    return this.#hosts[this.#prng.below(this.#hosts.length)] as RenderingHost;
  }

  async #injectFaults(): Promise<void> {
    const meanMs = this.#waitCheck === undefined ? FAULT_MS : FAULT_WITH_WAITS_MS;
    while (this.#world.faulty) {
      await sleep(this.#world.clock, -Math.log(1 - this.#prng.float()) * meanMs);
      if (this.#world.faulty) this.#injectFault(this.#anyHost());
    }
  }

  #injectFault(host: RenderingHost): void {
    const prng = this.#prng;
    const outageMs = prng.float() ** 2 * MAX_OUTAGE_MS;
    if (this.#waitCheck !== undefined && prng.chance(LEAVE_PROBABILITY)) {
      host.leave(prng.float() ** 2 * MAX_SERVICE_STOP_MS);
      return;
    }
    switch (prng.below(12)) {
      case 0:
        host.kill();
        return;
      case 1:
      case 2:
        host.killSoon(prng.below(CRASH_WITHIN_STEPS));
        return;
      case 3:
        host.losePower(() => prng.chance(0.5));
        return;
      case 4:
        host.stop();
        return;
      case 5:
        host.pause(outageMs);
        return;
      case 6:
        host.partition(outageMs);
        return;
      case 7:
        if (host.file !== undefined) this.#backups.set(host, host.backUp());
        return;
      case 8:
      case 9:
        host.rebuild();
        return;
      case 10:
        host.stopService();
        this.#world.clock.schedule(outageMs, () => host.startService());
        return;
      default: {
        const backup = this.#backups.get(host);
        if (backup !== undefined) host.restore(backup);
      }
    }
  }

  /** Checks that after the faults, the next change reaches every host. Then the hosts are switched off. */
  async checkConvergence(): Promise<void> {
    const { clock, violations, history } = this.#world;
    for (const host of this.#hosts) {
      host.deploy(LAST_TEMPLATE);
      host.recover();
    }
    await this.#putWithRetry('last');
    const untilMs = clock.monotonicMs() + CONVERGE_MS;
    const value = () => this.#check.valuesAt(history.model.head);
    const isBehind = ({ file, isHealthy }: RenderingHost) =>
      file?.split(' ')[0] !== value() || !file.endsWith(LAST_TEMPLATE) || !isHealthy;
    while (this.#hosts.some(isBehind)) {
      // An earlier write without a response may be applied later.
      if (!value().startsWith('last') || value().includes(',')) await this.#putWithRetry('last');
      if (clock.monotonicMs() > untilMs) {
        const behind = this.#hosts.filter(isBehind).map(({ label, file }) => `${label} has ${file}`);
        violations.add('every rollout completes', `${DIRECTORY} is ${value()}, but ${behind.join(', ')}`);
        return;
      }
      await sleep(clock, POLL_MS);
    }
    // A late write, or an election, may still fail one wait.
    if (!(await this.#wait(history.model.head)) && !(await this.#wait(history.model.head)))
      violations.add('a wait succeeds without faults', `all hosts have ${value()}`);
    for (const host of this.#hosts) host.retire();
  }

  /** Writes until a write is certain to be stored. */
  async #putWithRetry(name: string): Promise<void> {
    const [first, second] = KEYS;
    for (;;) {
      const put = putOp(putRequest(first, `${name}${++this.#count}`));
      if ((await this.#write([put, deleteOp(deleteRequest(second))])) !== undefined) return;
      await sleep(this.#world.clock, PUT_MS);
    }
  }
}
