import type { Clock } from '../../lib/io/index.ts';
import { TimerQueue } from '../reconcile/index.ts';

const KEYS = { resync: {}, scan: {}, poll: {}, dns: {}, templates: {}, pauses: {}, keys: {}, outage: {} };
type Name = keyof typeof KEYS;

/** The timers of a daemon's renderer, apart from those of its reload groups. Each has at most one task. */
export class Timers {
  readonly #clock: Clock;
  readonly #queue: TimerQueue<() => void>;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#queue = new TimerQueue(clock, (tasks) => {
      for (const task of tasks) task();
    });
  }

  set(name: Name, delayMs: number, task: () => void): void {
    this.#queue.set(KEYS[name], this.#clock.monotonicMs() + delayMs, task);
  }

  isSet(name: Name): boolean {
    return this.#queue.dueAtMs(KEYS[name]) !== undefined;
  }

  cancel(name: Name): void {
    this.#queue.cancel(KEYS[name]);
  }

  /** Cancels all tasks, and ignores later ones. */
  close(): void {
    this.#queue.close();
  }
}
