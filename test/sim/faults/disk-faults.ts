import type { Prng } from '../../../src/store/raft/prng.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';

const NORMAL_LATENCY_MS = 1;
const MAX_FREE_BYTES = 12_000;
/** Time within which a member must halt after its log has failed. */
const HALT_MS = 1_000;

/** Slow, full and failing disks. */
export class DiskFaults {
  readonly #world: World;
  readonly #prng: Prng;

  constructor(world: World, prng: Prng) {
    this.#world = world;
    this.#prng = prng;
  }

  slowDisk(): void {
    this.slow(this.#world.anyMachine(this.#prng));
  }

  slow(machine: Machine): void {
    const ms = this.#prng.float() * this.#world.profile.slowDiskMs;
    this.#world.trace.add(machine.name, `its disk takes up to ${ms.toFixed(0)} ms`);
    machine.disk.setMaxLatency(ms);
    this.#world.clock.schedule(this.#prng.float() * 5_000, () =>
      machine.disk.setMaxLatency(NORMAL_LATENCY_MS),
    );
  }

  /** Makes one of the next writes or syncs fail and lose its data. */
  failDisk(): void {
    const machine = this.#world.anyMachine(this.#prng);
    const operation = this.#prng.chance(0.7) ? 'sync' : 'write';
    let remaining = this.#prng.below(20);
    machine.disk.failWhen((step) => {
      if (step.operation !== operation || remaining-- > 0) return undefined;
      machine.disk.failWhen(undefined);
      this.#world.trace.add(machine.name, `a ${operation} of ${step.path} fails`);
      machine.diskFailed = true;
      if (step.path.endsWith('.wal')) this.#expectHalt(machine);
      return 'EIO';
    });
  }

  /** If the member continued, its state might not match its log. */
  #expectHalt(machine: Machine): void {
    const { process } = machine;
    if (process === undefined) return;
    process.schedule(HALT_MS, () =>
      this.#world.violations.add(
        'a member whose log has failed halts',
        `${machine.name} is still running ${HALT_MS} ms after a failed write or sync of its log`,
      ),
    );
  }

  fullDisk(): void {
    const machine = this.#world.anyMachine(this.#prng);
    this.#world.trace.add(machine.name, 'its disk is almost full');
    machine.setFull(true, this.#prng.below(MAX_FREE_BYTES));
    this.#world.clock.schedule(this.#prng.float() * 6_000, () => {
      machine.setFull(false, 0);
      this.#world.trace.add(machine.name, 'its disk has free space again');
    });
  }

  repairAll(): void {
    for (const machine of this.#world.machines) {
      machine.setFull(false, 0);
      machine.disk.failWhen(undefined);
      machine.disk.setMaxLatency(NORMAL_LATENCY_MS);
    }
  }
}
