// Clocks for unit tests. VirtualClock in test/sim/clock.ts also runs what its timers cause before it moves on.
import type { Clock, Timer } from '../../src/lib/io/clock.ts';
import { NodeClock } from '../../src/lib/node/clock.ts';

/** Time that moves only when told to. */
export class ManualClock implements Clock {
  /** How far the wall clock has been set forward, or back if negative. */
  wallOffsetMs = 0;
  #now = 1000;
  #timers: { atMs: number; task: () => void }[] = [];

  monotonicMs(): number {
    return this.#now;
  }

  wallMs(): number {
    return 1_700_000_000_000 + this.wallOffsetMs + this.#now;
  }

  schedule(delayMs: number, task: () => void): Timer {
    const timer = { atMs: this.#now + delayMs, task };
    this.#timers.push(timer);
    return {
      cancel: () => {
        this.#timers = this.#timers.filter((other) => other !== timer);
      },
    };
  }

  yield(): Promise<void> {
    return new Promise((resolve) => {
      setImmediate(resolve);
    });
  }

  get timers(): number {
    return this.#timers.length;
  }

  advance(ms: number): void {
    const end = this.#now + ms;
    for (;;) {
      const [next] = this.#timers.filter(({ atMs }) => atMs <= end).sort((a, b) => a.atMs - b.atMs);
      if (next === undefined) break;
      this.#timers = this.#timers.filter((timer) => timer !== next);
      this.#now = Math.max(this.#now, next.atMs);
      next.task();
    }
    this.#now = end;
  }
}

/** Real timers that fire `speed` times as soon. Those that were set for more than `maxDelayMs` do nothing. */
export class QuickClock extends NodeClock {
  readonly #speed: number;
  readonly #maxDelayMs: number;

  constructor(speed: number, maxDelayMs = Number.POSITIVE_INFINITY) {
    super();
    this.#speed = speed;
    this.#maxDelayMs = maxDelayMs;
  }

  override schedule(delayMs: number, task: () => void): Timer {
    return super.schedule(delayMs / this.#speed, delayMs > this.#maxDelayMs ? () => {} : task);
  }
}
