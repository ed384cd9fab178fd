import type { Clock, Timer } from '../../src/lib/io/clock.js';
import type { VirtualClock } from './clock.js';

export interface ProcessTime {
  /**
   * Rate of the monotonic clock relative to true time: a quartz is off by some 50 ppm, a bad virtual machine by
   * percents.
   */
  readonly rate: number;
  /** How far the wall clock is ahead. */
  readonly wallOffsetMs: number;
}

/**
 * The clock of one process, through which everything enters that happens to the process: timers, results of the disk,
 * messages. A paused process receives them when it is resumed, a dead one never.
 */
export class ProcessClock implements Clock {
  /**
   * The process whose code is running. Promises settle between two tasks, so their code belongs to the previous task.
   */
  static current: ProcessClock | undefined;

  readonly #world: VirtualClock;
  readonly #rate: number;
  #wallOffsetMs: number;
  /** Events that arrived while the process was paused; undefined while it runs. */
  #held: (() => void)[] | undefined;
  /** Whether {@link pause} was called, rather than {@link block}. */
  #stopped = false;
  /** When the last blocking call ends, in true time. */
  #busyUntilMs = 0;
  #dead = false;
  /** Duration of each turn. */
  turnMs = 0;

  constructor(world: VirtualClock, time: ProcessTime = { rate: 1, wallOffsetMs: 0 }) {
    this.#world = world;
    this.#rate = time.rate;
    this.#wallOffsetMs = time.wallOffsetMs;
  }

  get dead(): boolean {
    return this.#dead;
  }

  get paused(): boolean {
    return this.#held !== undefined;
  }

  monotonicMs(): number {
    return Math.max(this.#world.monotonicMs(), this.#busyUntilMs) * this.#rate;
  }

  wallMs(): number {
    return this.#world.wallMs() + this.#wallOffsetMs;
  }

  schedule(delayMs: number, task: () => void): Timer {
    let cancelled = false;
    const timer = this.#world.schedule(delayMs / this.#rate, () =>
      this.enter(() => {
        if (!cancelled) task();
      }),
    );
    return {
      cancel: () => {
        cancelled = true;
        timer.cancel();
      },
    };
  }

  yield(): Promise<void> {
    return new Promise((resolve) => {
      this.schedule(this.turnMs, resolve);
    });
  }

  /** Runs a task in the process: now, or once it is no longer paused. */
  enter(task: () => void): void {
    if (this.#dead) return;
    if (this.#held !== undefined) {
      this.#held.push(task);
      return;
    }
    ProcessClock.current = this;
    task();
  }

  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  /** Simulates a blocking call: the current turn goes on after `ms`, and what arrives meanwhile has to wait. */
  block(ms: number): void {
    const nowMs = this.#world.monotonicMs();
    const endMs = Math.max(nowMs, this.#busyUntilMs) + ms;
    this.#busyUntilMs = endMs;
    this.#held ??= [];
    this.#world.schedule(endMs - nowMs, () => {
      if (!this.#stopped && this.#busyUntilMs === endMs) this.resume();
    });
  }

  /** Simulates SIGSTOP: time continues, but the process doesn't. */
  pause(): void {
    this.#stopped = true;
    this.#held ??= [];
  }

  /** Simulates SIGCONT: everything that is due runs in order, each task in its own turn. */
  resume(): void {
    this.#stopped = false;
    const held = this.#held;
    if (held === undefined) return;
    this.#held = undefined;
    for (const task of held) this.#world.schedule(0, () => this.enter(task));
  }

  /** Ends the process. Its scheduled tasks never run. */
  die(): void {
    this.#dead = true;
    this.#held = undefined;
  }
}
