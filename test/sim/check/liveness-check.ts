import { messageOf } from '../../../src/lib/errors.ts';
import { sleep } from '../../../src/lib/io/clock.ts';
import type { Thenable } from '../../../src/lib/thenable.ts';
import type { Member as MemberRow } from '../../../src/proto/generated/etcd_rpc.ts';
import type { Member } from '../../../src/store/member/member.ts';
import { TABLES } from '../../../src/store/mvcc/backend/backend.ts';
import type { SimBackend } from '../backend.ts';
import { putRequest } from '../clients/requests.ts';
import { RpcClient } from '../clients/rpc-client.ts';
import type { WatchClient } from '../clients/watch-client.ts';
import type { Nemesis } from '../faults/nemesis.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';

/** Time limit from the end of the faults until the whole cluster works. */
const RECOVERY_MS = 60_000;
const OPERATOR_MS = 40_000;
const CALL_MS = 8_000;
/** Time until the last lease that isn't renewed has expired. */
const LEASES_MS = 15_000;
/** Time for applied entries to reach the state on disk, and for compacted history to be deleted. */
const FLUSH_MS = 1_000;
const MAX_ROWS = 100_000;
/** Rows that differ between members. */
const LOCAL_ROWS = new Set(['identity', 'boot', 'instances', 'format']);

/**
 * The last phase of a run, like the liveness mode of TigerBeetle's VOPR. It ends all faults and checks that writes
 * succeed on every member, all states converge, watchers receive every revision, and leases expire.
 */
export class LivenessCheck {
  readonly #world: World;
  readonly #nemesis: Nemesis;
  readonly #rpc: RpcClient;
  #beganMs = 0;

  constructor(world: World, nemesis: Nemesis) {
    this.#world = world;
    this.#nemesis = nemesis;
    this.#rpc = new RpcClient(world, world.fork());
  }

  async run(watchers: readonly WatchClient[]): Promise<void> {
    const world = this.#world;
    world.trace.add('sim', 'the faults end');
    this.#beganMs = world.clock.monotonicMs();
    this.#nemesis.healAll();
    // Let the operator finish first; each of its steps has a time limit.
    await this.#until('the operator is done', OPERATOR_MS, () => !this.#nemesis.busy);
    const machines = await this.#waitForMembers();
    world.clientsRunning = false;
    if (machines === undefined) return;
    for (const machine of machines) await this.#checkWrite(machine);
    const revision = world.history.model.head;
    await this.#until('all members catch up', RECOVERY_MS, () =>
      machines.every(({ member }) => (member?.revision ?? 0) >= revision),
    );
    await sleep(world.clock, LEASES_MS);
    world.leases.checkExpired(LEASES_MS - 1_000);
    await this.#until('watchers receive everything', RECOVERY_MS, () =>
      watchers.every(({ complete }) => complete),
    );
    await this.#checkStatesEqual(machines);
  }

  /** The machines of all members of the configuration, once all of them are serving. */
  async #waitForMembers(): Promise<Machine[] | undefined> {
    const world = this.#world;
    let machines: Machine[] = [];
    for (;;) {
      const rows = await this.#members();
      if (rows !== undefined) {
        machines = world.machines.filter(({ id }) => rows.some(({ ID }) => ID === id));
        if (machines.every(({ wiped, member }) => wiped || member !== undefined)) break;
      }
      if (world.clock.monotonicMs() > this.#beganMs + RECOVERY_MS) {
        this.#reportTimeout('all members are serving');
        return undefined;
      }
      await sleep(world.clock, 500);
    }
    return machines.filter(({ wiped }) => !wiped);
  }

  async #members(): Promise<MemberRow[] | undefined> {
    for (const machine of this.#world.machines) {
      if (machine.member === undefined || machine.removed) continue;
      const reply = await this.#call(machine, (member) => member.memberList({ linearizable: true }));
      if (reply !== undefined) return reply.members;
    }
    return undefined;
  }

  async #call<T>(machine: Machine, run: (member: Member) => Thenable<T>): Promise<T | undefined> {
    const reply = await this.#rpc.call(machine, CALL_MS, run);
    if (reply.kind === 'error') this.#world.trace.add('sim', `${machine.name}: ${messageOf(reply.error)}`);
    return reply.kind === 'ok' ? reply.response : undefined;
  }

  async #checkWrite(machine: Machine): Promise<void> {
    const world = this.#world;
    for (let attempt = 1; ; attempt++) {
      const tag = `healed.${machine.name}.${attempt}`;
      const request = { kind: 'put', put: putRequest('healed', tag) } as const;
      const operation = world.record({ client: 'sim', tag, machine, request });
      const response = await this.#call(machine, (member) => member.put(request.put));
      if (response !== undefined) {
        operation.response = response;
        operation.returned = world.nextTimestamp();
        return;
      }
      if (world.clock.monotonicMs() > this.#beganMs + RECOVERY_MS) {
        this.#reportTimeout(`a write succeeds on ${machine.name}`);
        return;
      }
      await sleep(world.clock, 500);
    }
  }

  async #until(goal: string, withinMs: number, condition: () => boolean): Promise<void> {
    const { clock } = this.#world;
    const deadlineMs = clock.monotonicMs() + withinMs;
    while (!condition()) {
      if (clock.monotonicMs() > deadlineMs) {
        this.#reportTimeout(goal);
        return;
      }
      await sleep(clock, 200);
    }
  }

  #reportTimeout(goal: string): void {
    const state = this.#world.machines.map(({ name, member, alive, wiped, removed }) => {
      const status = member?.status();
      const summary =
        status === undefined
          ? alive
            ? 'starting'
            : 'down'
          : `term ${status.term} leader ${status.leader.toString(16).slice(0, 4)} commit ${status.committedIndex} applied ${status.appliedIndex} revision ${status.revision}`;
      return `${name} ${summary}${wiped ? ' wiped' : ''}${removed ? ' removed' : ''}`;
    });
    this.#world.violations.add(
      'the cluster recovers',
      `timed out waiting until ${goal}; ${state.join('; ')}`,
    );
  }

  async #checkStatesEqual(machines: readonly Machine[]): Promise<void> {
    let difference = '';
    // The leader may compact the history while the members are being compared, so a difference has to last.
    for (let attempt = 1; attempt <= 2; attempt++) {
      await sleep(this.#world.clock, FLUSH_MS);
      difference = (await this.#differingHashes(machines)) ?? differingRows(machines) ?? '';
      if (difference === '') return;
    }
    this.#world.violations.add('states are equal', difference);
  }

  async #differingHashes(machines: readonly Machine[]): Promise<string | undefined> {
    const hashes = new Map<string, string>();
    for (const machine of machines) {
      const response = await this.#call(machine, (member) => member.hashKv(0));
      if (response === undefined) continue;
      const at = `${response.header?.revision}/${response.compactRevision}`;
      const known = hashes.get(at);
      const hash = response.hash.toString(16);
      if (known !== undefined && known !== hash)
        return `hash ${hash} on ${machine.name} at ${at}, ${known} elsewhere`;
      hashes.set(at, hash);
    }
    return hashes.size > 1 ? `revisions and compactions differ: ${[...hashes.keys()].join(' ')}` : undefined;
  }
}

function differingRows([first, ...others]: readonly Machine[]): string | undefined {
  const reference = first?.backend;
  if (first === undefined || reference === undefined) return undefined;
  for (const table of TABLES) {
    const expected = readRows(reference, table);
    for (const { name, backend } of others) {
      if (backend === undefined) continue;
      const actual = readRows(backend, table);
      const differing = expected.find((row, at) => row !== actual[at]) ?? actual[expected.length];
      if (differing === undefined) continue;
      const where = `table ${table} of ${first.name} (${expected.length} rows) and ${name} (${actual.length})`;
      return `${where}: ${JSON.stringify(differing).slice(0, 200)}`;
    }
  }
  return undefined;
}

function readRows(backend: SimBackend, table: (typeof TABLES)[number]): string[] {
  return backend.memory
    .range(table, { start: '', end: undefined, limit: MAX_ROWS })
    .filter(({ key }) => table !== 'meta' || !LOCAL_ROWS.has(key))
    .map(({ key, value }) => `${key}: ${value.toString('latin1')}`);
}
