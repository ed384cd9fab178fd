import type { Clock, Random, Timer } from '../../lib/io/index.js';
import { parseRollout, ROLLOUTS_PREFIX, type RolloutRecord } from './record.js';
import type { SlotStore } from './slot-store.js';

export interface WaitingPorts {
  readonly store: Pick<SlotStore, 'watch'>;
  readonly clock: Clock;
  readonly random: Random;
}

/** Hosts that wait for the same turn ask for it within this time, and most of them see that another one was faster. */
const SPREAD_MS = 500;

interface Wait {
  readonly parallel: number;
  /** The state in which the host was told to wait. */
  readonly state: RolloutRecord['state'];
  timer: Timer | undefined;
  /** Whether asking again may give another answer. */
  isWorthwhile: boolean;
}

/** The rollouts in which this host waits for its turn. Watches them all, with a single watch. */
export class Waiting {
  readonly #ports: WaitingPorts;
  readonly #waits = new Map<string, Wait>();
  #watching: { close(): void } | undefined;
  /** Called when asking again may give another answer. */
  onAvailable: (rollout: string) => void = () => {};

  constructor(ports: WaitingPorts) {
    this.#ports = ports;
  }

  /** Begins to watch the rollouts. Returns false if they weren't watched before, so that a change may be missed. */
  open(): boolean {
    if (this.#watching !== undefined) return true;
    this.#watching = this.#ports.store.watch(ROLLOUTS_PREFIX, (key, value) =>
      this.#changed(key.slice(ROLLOUTS_PREFIX.length), parseRollout(value)),
    );
    return false;
  }

  begin(rollout: string, parallel: number, state: RolloutRecord['state']): void {
    this.end(rollout);
    this.#waits.set(rollout, { parallel, state, timer: undefined, isWorthwhile: false });
  }

  end(rollout: string): void {
    this.#waits.get(rollout)?.timer?.cancel();
    this.#waits.delete(rollout);
  }

  close(): void {
    this.#watching?.close();
    for (const rollout of [...this.#waits.keys()]) this.end(rollout);
  }

  #changed(rollout: string, record: RolloutRecord | undefined): void {
    const wait = this.#waits.get(rollout);
    if (wait === undefined || record === undefined) return;
    const { state, holders } = record;
    wait.isWorthwhile = state !== wait.state || (state === 'running' && holders.length < wait.parallel);
    if (!wait.isWorthwhile || wait.timer !== undefined) return;
    wait.timer = this.#ports.clock.schedule(this.#ports.random.float() * SPREAD_MS, () => {
      wait.timer = undefined;
      if (!wait.isWorthwhile) return;
      this.end(rollout);
      this.onAvailable(rollout);
    });
  }
}
