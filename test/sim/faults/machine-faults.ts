import type { Prng } from '../../../src/store/raft/prng.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';

const MAX_PAUSE_MS = 4_000;
/** Longer than the TTL of any lease. */
const MAX_STALL_MS = 8_000;
const CRASH_WITHIN_STEPS = 60;

/** Crashes, power losses and paused processes. */
export class MachineFaults {
  readonly #world: World;
  readonly #prng: Prng;

  constructor(world: World, prng: Prng) {
    this.#world = world;
    this.#prng = prng;
  }

  kill(): void {
    this.#world.anyMachine(this.#prng).crash('process');
  }

  killAtStep(): void {
    this.#world.anyMachine(this.#prng).crashSoon('process', CRASH_WITHIN_STEPS);
  }

  killAll(): void {
    for (const machine of this.#world.machines) machine.crash('process');
  }

  powerLoss(): void {
    this.#world.anyMachine(this.#prng).crash('power');
  }

  /** Stops the process gracefully, as a service manager does: it may transfer leadership, and writes pending data. */
  stop(): void {
    this.#world.anyMachine(this.#prng).stop();
  }

  powerLossAtStep(): void {
    this.#world.anyMachine(this.#prng).crashSoon('power', CRASH_WITHIN_STEPS);
  }

  powerLossAll(): void {
    for (const machine of this.#world.machines) machine.crash('power');
  }

  pause(): void {
    this.#pause(this.#world.anyMachine(this.#prng));
  }

  /**
   * Pauses the leader for at least this long, and possibly long enough for the others to elect another one, so that it
   * resumes as a stale leader.
   */
  pauseLeader(atLeastMs = 0): void {
    this.#pause(this.#world.leader ?? this.#world.anyMachine(this.#prng), atLeastMs);
  }

  /** Pauses all members at once, as when their virtual machines are frozen for a backup. */
  pauseAll(): void {
    const { machines, trace, leases, clock, profile } = this.#world;
    const processes = machines.map(({ process }) => process);
    // When the faults end, all processes are resumed.
    const ms = Math.min(this.#prng.float() * MAX_STALL_MS, profile.faultMs - clock.monotonicMs());
    if (ms <= 0 || !processes.every((process) => process?.paused === false)) return;
    trace.add('sim', `all members are paused for ${ms.toFixed(0)} ms`);
    leases.stalled(ms, machines.length);
    for (const process of processes) process?.pause();
    clock.schedule(ms, () => {
      for (const process of processes) process?.resume();
    });
  }

  #pause(machine: Machine, atLeastMs = 0): void {
    const { process } = machine;
    if (process === undefined || process.paused) return;
    const ms = atLeastMs + this.#prng.float() ** 2 * (MAX_PAUSE_MS - atLeastMs);
    this.#world.trace.add(machine.name, `is paused for ${ms.toFixed(0)} ms`);
    process.pause();
    this.#world.clock.schedule(ms, () => process.resume());
  }

  jumpWall(): void {
    const machine = this.#world.anyMachine(this.#prng);
    const byMs = (this.#prng.float() - 0.5) * 2 * 86_400_000;
    this.#world.trace.add(machine.name, `its wall clock jumps by ${(byMs / 1_000).toFixed(0)} s`);
    machine.process?.jumpWall(byMs);
  }

  resumeAll(): void {
    for (const { process } of this.#world.machines) process?.resume();
  }
}
