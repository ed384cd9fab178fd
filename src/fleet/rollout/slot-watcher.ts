import type { Clock, Random, Timer } from '../../lib/io/index.js';
import { parseRollout, ROLLOUTS_PREFIX, type RolloutRecord } from './record.js';
import type { SlotStore } from './slot-store.js';

interface SlotWatcherDeps {
  readonly store: Pick<SlotStore, 'watch'>;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * Hosts that wait for the same slot spread their requests over this time, so that most of them see that another host
 * has claimed it.
 */
const JITTER_MS = 500;

/** A rollout in which this host waits for a slot, the permission to apply the change. */
interface Wait {
  /** The number of slots: how many hosts may apply the change at a time. */
  readonly parallel: number;
  /** The state of the rollout when the wait began. */
  readonly state: RolloutRecord['state'];
  timer: Timer | undefined;
  /** Whether another request might get a different decision. */
  mayBeAvailable: boolean;
}

/**
 * Detects when a slot may have become available in a rollout that this host waits for. One watch covers all rollouts.
 */
export class SlotWatcher {
  readonly #deps: SlotWatcherDeps;
  readonly #waits = new Map<string, Wait>();
  #watch: { close(): void } | undefined;
  /** Called when another request might get a different decision. */
  onAvailable: (rollout: string) => void = () => {};

  constructor(deps: SlotWatcherDeps) {
    this.#deps = deps;
  }

  /** Starts the watch if necessary. Returns false if it has only just started, so that a change may still be missed. */
  open(): boolean {
    if (this.#watch !== undefined) return true;
    this.#watch = this.#deps.store.watch(ROLLOUTS_PREFIX, (key, value) =>
      this.#onRecord(key.slice(ROLLOUTS_PREFIX.length), parseRollout(value)),
    );
    return false;
  }

  beginWait(rollout: string, parallel: number, state: RolloutRecord['state']): void {
    this.endWait(rollout);
    this.#waits.set(rollout, { parallel, state, timer: undefined, mayBeAvailable: false });
  }

  endWait(rollout: string): void {
    this.#waits.get(rollout)?.timer?.cancel();
    this.#waits.delete(rollout);
  }

  close(): void {
    this.#watch?.close();
    for (const rollout of [...this.#waits.keys()]) this.endWait(rollout);
  }

  #onRecord(rollout: string, record: RolloutRecord | undefined): void {
    const wait = this.#waits.get(rollout);
    if (wait === undefined || record === undefined) return;
    const { state, slotHolders } = record;
    wait.mayBeAvailable = state !== wait.state || (state === 'running' && slotHolders.length < wait.parallel);
    if (!wait.mayBeAvailable || wait.timer !== undefined) return;
    wait.timer = this.#deps.clock.schedule(this.#deps.random.float() * JITTER_MS, () => {
      wait.timer = undefined;
      if (!wait.mayBeAvailable) return;
      this.endWait(rollout);
      this.onAvailable(rollout);
    });
  }
}
