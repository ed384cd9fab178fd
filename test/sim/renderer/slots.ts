import type { RolloutReport, RolloutSlots, SlotDecision, SlotRequest } from '../../../src/render/index.ts';
import type { Dice } from './dice.ts';
import type { Process } from './process.ts';
import type { World } from './world.ts';

/** Stands for the other hosts of a rollout. The protocol itself is simulated in ../fleet/. */
export class SimulatedSlots implements RolloutSlots {
  /** The rollouts in which this process has a slot. */
  readonly held = new Set<string>();
  readonly #world: World;
  readonly #process: Process;
  readonly #dice: Dice;
  #onAvailable: (rollout: string) => void = () => {};

  constructor(world: World, process: Process) {
    this.#world = world;
    this.#process = process;
    this.#dice = world.fork();
  }

  async acquire({ rollout, isInUse }: SlotRequest): Promise<SlotDecision> {
    if (!isInUse) return { status: 'granted' };
    this.#world.checks.rates.onOperation();
    await this.#process.delay(this.#dice.duration(1, 100));
    const decision = this.#decide(rollout);
    if (decision.status === 'blocked') this.#world.causes.note('paused rollout');
    this.#world.trace.add('slots', `${rollout}: ${decision.status}`);
    return decision;
  }

  report({ rollout, outcome }: RolloutReport): Promise<void> {
    if (outcome === undefined) return Promise.resolve();
    this.#world.trace.add('slots', `${rollout}: released, ${outcome.type}`);
    this.held.delete(rollout);
    return this.#process.delay(this.#dice.duration(1, 100));
  }

  onAvailable(listener: (rollout: string) => void): void {
    this.#onAvailable = listener;
  }

  #decide(rollout: string): SlotDecision {
    if (this.#world.areRolloutsPaused)
      return {
        status: 'blocked',
        reason: { code: 'RolloutPaused', author: '', at: 0, rollout, detail: '' },
        retryMs: 30_000,
      };
    if (!this.held.has(rollout) && this.#dice.chance(0.3)) {
      this.#process.clock.schedule(this.#dice.duration(10, 3_000), () => this.#onAvailable(rollout));
      return { status: 'pending', reason: 'another host is changing', retryMs: 30_000 };
    }
    this.held.add(rollout);
    return { status: 'granted' };
  }
}
