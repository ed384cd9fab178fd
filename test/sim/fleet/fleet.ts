import { sleep } from '../../../src/lib/io/clock.js';
import type { Prng } from '../../../src/lib/prng.js';
import type { RequestOp } from '../../../src/proto/generated/etcd_rpc.js';
import type { MemoryFiles } from '../../unit/render/engine/memory-files.js';
import { RolloutCheck } from '../check/rollout-check.js';
import { deleteOp, deleteRequest, putOp, putRequest } from '../clients/requests.js';
import { RpcClient } from '../clients/rpc-client.js';
import type { World } from '../world.js';
import { DIRECTORY, RenderingHost } from './host.js';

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
    this.#hosts = Array.from({ length: profile.hosts }, (_, at) => {
      const rate = 1 + (this.#prng.float() * 2 - 1) * profile.drift;
      const wallOffsetMs = (this.#prng.float() - 0.5) * 86_400_000;
      const name = `h${at + 1}`;
      const time = { rate, wallOffsetMs };
      return new RenderingHost(world, this.#check, { name, number: at + 1, parallel, time });
    });
  }

  /** Changes the keys and injects faults into the hosts until the faults end. */
  async run(): Promise<void> {
    await this.#putWithRetry('first');
    for (const host of this.#hosts) host.start();
    await Promise.all([this.#change(), this.#injectFaults()]);
  }

  async #change(): Promise<void> {
    const { clock } = this.#world;
    while (this.#world.faulty) {
      await sleep(clock, this.#prng.float() * 2 * CHANGE_MS);
      if (!this.#world.faulty) return;
      if (this.#prng.chance(TEMPLATE_PROBABILITY)) this.#deploy();
      else await this.#write(this.#randomChange());
    }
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

  /** Returns whether the change is certain to be stored. */
  async #write(success: readonly RequestOp[]): Promise<boolean> {
    const machine = this.#world.anyMachine(this.#prng);
    const request = { compare: [], success: [...success], failure: [] };
    const reply = await this.#rpc.call(machine, PUT_MS, async (member) => member.txn(request));
    const changes = success.map(({ request: op }) =>
      op?.$case === 'requestPut'
        ? `${op.value.key.toString()} = ${op.value.value.toString()}`
        : `without ${KEYS[1]}`,
    );
    this.#world.trace.add('ops', `${changes.join(', ')} at ${machine.name}: ${reply.kind}`);
    return reply.kind === 'ok';
  }

  #anyHost(): RenderingHost {
    return this.#hosts[this.#prng.below(this.#hosts.length)] as RenderingHost;
  }

  async #injectFaults(): Promise<void> {
    while (this.#world.faulty) {
      await sleep(this.#world.clock, -Math.log(1 - this.#prng.float()) * FAULT_MS);
      if (this.#world.faulty) this.#injectFault(this.#anyHost());
    }
  }

  #injectFault(host: RenderingHost): void {
    const prng = this.#prng;
    const outageMs = prng.float() ** 2 * MAX_OUTAGE_MS;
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
    for (const host of this.#hosts) host.retire();
  }

  /** Writes until a write is certain to be stored. */
  async #putWithRetry(name: string): Promise<void> {
    const [first, second] = KEYS;
    for (;;) {
      const put = putOp(putRequest(first, `${name}${++this.#count}`));
      if (await this.#write([put, deleteOp(deleteRequest(second))])) return;
      await sleep(this.#world.clock, PUT_MS);
    }
  }
}
