import { sleep } from '../../../src/lib/io/clock.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import type { World } from '../world.ts';
import { putRequest } from './requests.ts';
import { RpcClient } from './rpc-client.ts';

const TIMEOUT_MS = 3_000;

/** A client that uses leases: it grants one, attaches keys, renews it for a while, and then revokes or abandons it. */
export class LeaseClient {
  readonly #world: World;
  readonly #name: string;
  readonly #prng: Prng;
  readonly #rpc: RpcClient;
  #count = 0;

  constructor(world: World, name: string) {
    this.#world = world;
    this.#name = name;
    this.#prng = world.fork();
    this.#rpc = new RpcClient(world, this.#prng);
  }

  async run(): Promise<void> {
    const world = this.#world;
    while (world.clientsRunning) {
      await sleep(world.clock, this.#prng.float() * 1_000);
      const lease = await this.#grant();
      if (lease === undefined) continue;
      for (let keys = 1 + this.#prng.below(5); keys > 0; keys--) await this.#attach(lease.id);
      await this.#keepAlive(lease);
      if (this.#prng.chance(0.4)) await this.#revoke(lease.id);
    }
  }

  async #grant(): Promise<{ id: bigint; ttl: number } | undefined> {
    const { clock, leases, trace } = this.#world;
    const TTL = 2 + this.#prng.below(3);
    const machine = this.#world.anyMachine(this.#prng);
    const requestedMs = clock.monotonicMs();
    const reply = await this.#rpc.call(machine, TIMEOUT_MS, (member) => member.leases.grant({ TTL, ID: 0n }));
    if (reply.kind !== 'ok') return undefined;
    const { ID: id, TTL: ttl } = reply.response;
    trace.add(this.#name, `lease ${id.toString(16)} granted for ${ttl} s`);
    leases.granted(id, ttl, requestedMs);
    return { id, ttl };
  }

  /** Records the put like any other, so that all checks see it. */
  async #attach(lease: bigint): Promise<void> {
    const world = this.#world;
    const machine = world.anyMachine(this.#prng);
    const tag = `${this.#name}.${++this.#count}`;
    const put = putRequest(`l${this.#prng.below(8)}`, tag, { lease });
    const request = { kind: 'put', put } as const;
    const operation = world.record({ client: this.#name, tag, machine, request });
    const reply = await this.#rpc.call(machine, TIMEOUT_MS, (member) => member.put(put));
    if (reply.kind === 'ok') {
      operation.response = reply.response;
      operation.returned = world.nextTimestamp();
    } else if (reply.kind === 'unreachable' || (reply.kind === 'error' && reply.error.code === 'not_found')) {
      operation.rejected = reply.kind;
    }
    world.trace.add(this.#name, `${tag} put under lease ${lease.toString(16)}: ${reply.kind}`);
  }

  async #keepAlive({ id, ttl }: { id: bigint; ttl: number }): Promise<void> {
    const { clock, leases, trace } = this.#world;
    const untilMs = clock.monotonicMs() + this.#prng.float() * 15_000;
    let failures = 0;
    while (this.#world.clientsRunning && clock.monotonicMs() < untilMs && failures < 4) {
      await sleep(clock, (ttl * 1_000) / 3);
      const machine = this.#world.anyMachine(this.#prng);
      const requestedMs = clock.monotonicMs();
      const reply = await this.#rpc.call(machine, TIMEOUT_MS, (member) => member.leases.keepAlive(id));
      if (reply.kind !== 'ok') {
        failures++;
        continue;
      }
      leases.renewed(id, reply.response, requestedMs);
      trace.add(this.#name, `lease ${id.toString(16)} kept alive at ${machine.name}: ${reply.response} s`);
      if (reply.response === 0) return;
      if (this.#prng.chance(0.3)) await this.#checkTimeToLive(id);
    }
  }

  /** While the lease is renewed, some time must always be left. */
  async #checkTimeToLive(id: bigint): Promise<void> {
    const machine = this.#world.anyMachine(this.#prng);
    const request = { ID: id, keys: true };
    const reply = await this.#rpc.call(machine, TIMEOUT_MS, (member) => member.leases.timeToLive(request));
    if (reply.kind !== 'ok') return;
    const { TTL } = reply.response;
    this.#world.trace.add(this.#name, `lease ${id.toString(16)} has ${TTL} s left at ${machine.name}`);
    this.#world.leases.timeToLive(id, TTL);
  }

  async #revoke(id: bigint): Promise<void> {
    this.#world.leases.revokeRequested(id);
    const machine = this.#world.anyMachine(this.#prng);
    const reply = await this.#rpc.call(machine, TIMEOUT_MS, (member) => member.leases.revoke({ ID: id }));
    this.#world.trace.add(this.#name, `lease ${id.toString(16)} revoked: ${reply.kind}`);
  }
}
