import { sleep } from '../../../src/lib/io/clock.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import type { World } from '../world.ts';
import { DiskFaults } from './disk-faults.ts';
import { MachineFaults } from './machine-faults.ts';
import { NetworkFaults } from './network-faults.ts';
import { Operator } from './operator.ts';

/** All faults that a run can cause. */
export type FaultKind =
  // Processes and machines.
  | 'kill'
  | 'killAtStep'
  | 'killAll'
  | 'powerLoss'
  | 'stop'
  | 'powerLossAtStep'
  | 'powerLossAll'
  | 'pause'
  | 'pauseLeader'
  | 'pauseAll'
  | 'jumpWall'
  | 'isolateAndPauseLeader'
  | 'isolateLeaderAndFollower'
  // The network.
  | 'partition'
  | 'asymmetricPartition'
  | 'isolate'
  | 'isolateLeader'
  | 'heal'
  // Disks.
  | 'slowDisk'
  | 'failDisk'
  | 'fullDisk'
  | 'wipe'
  // Actions of operators.
  | 'transfer'
  | 'compact'
  | 'addLearner'
  | 'addVoter'
  | 'promote'
  | 'remove'
  | 'replace'
  | 'replaceLeader'
  | 'update';

/** Injects random faults, weighted by the profile, like Jepsen's nemesis. */
export class Nemesis {
  readonly #world: World;
  readonly #prng: Prng;
  readonly #machines: MachineFaults;
  readonly #network: NetworkFaults;
  readonly #disks: DiskFaults;
  readonly #operator: Operator;

  constructor(world: World) {
    this.#world = world;
    this.#prng = world.fork();
    this.#machines = new MachineFaults(world, this.#prng);
    this.#network = new NetworkFaults(world, this.#prng);
    this.#disks = new DiskFaults(world, this.#prng);
    this.#operator = new Operator(world, this.#prng);
  }

  get busy(): boolean {
    return this.#operator.busy;
  }

  async run(): Promise<void> {
    const world = this.#world;
    const { faultMs, faultEveryMs, faults } = world.profile;
    const kinds = Object.entries(faults).flatMap(([kind, weight]) => Array<string>(weight).fill(kind));
    world.network.conditions = world.profile.conditions;
    while (world.clock.monotonicMs() < faultMs) {
      // The intervals of a Poisson process, so that faults also come in bursts.
      await sleep(world.clock, -Math.log(1 - this.#prng.float()) * faultEveryMs);
      const kind = kinds[this.#prng.below(Math.max(kinds.length, 1))] as FaultKind | undefined;
      if (kind === undefined) continue;
      world.counters.faults[kind] = (world.counters.faults[kind] ?? 0) + 1;
      this.#inject(kind);
    }
  }

  #inject(kind: FaultKind): void {
    switch (kind) {
      case 'kill':
      case 'killAtStep':
      case 'killAll':
      case 'powerLoss':
      case 'stop':
      case 'powerLossAtStep':
      case 'powerLossAll':
      case 'pause':
      case 'pauseLeader':
      case 'pauseAll':
      case 'jumpWall':
        this.#machines[kind]();
        return;
      case 'partition':
      case 'asymmetricPartition':
      case 'isolate':
      case 'isolateLeader':
      case 'heal':
        this.#network[kind]();
        return;
      case 'isolateAndPauseLeader':
        this.#network.isolateLeader();
        this.#machines.pauseLeader(1_200);
        return;
      case 'isolateLeaderAndFollower': {
        const follower = this.#network.isolateLeaderAndFollower();
        if (follower !== undefined) this.#disks.slow(follower);
        return;
      }
      case 'slowDisk':
      case 'failDisk':
      case 'fullDisk':
        this.#disks[kind]();
        return;
      case 'transfer':
      case 'compact':
      case 'addLearner':
      case 'addVoter':
      case 'promote':
      case 'remove':
      case 'replace':
      case 'replaceLeader':
      case 'update':
      case 'wipe':
        this.#operator[kind]();
    }
  }

  /** Ends all faults. */
  healAll(): void {
    this.#world.faulty = false;
    this.#network.heal();
    this.#world.network.conditions = { ...this.#world.network.conditions, ...NO_FAULTS };
    this.#machines.resumeAll();
    this.#disks.repairAll();
  }
}

const NO_FAULTS = {
  loss: 0,
  duplication: 0,
  delaySpike: 0,
  snapshotInterruption: 0,
  snapshotCorruption: 0,
  reordering: false,
};
