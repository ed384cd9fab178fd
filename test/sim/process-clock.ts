import type { Clock, Timer } from '../../src/lib/io/clock.ts';
import type { VirtualClock } from './clock.ts';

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
 * The clock and event loop of one process. All its events pass through here: timers, disk completions, messages. A
 * paused process receives them when it is resumed, a dead one never.
 */
export class ProcessClock implements Clock {
  /**
   * The process whose code is running. Promises settle between two tasks, so their code belongs to the previous task.
   */
  static current: ProcessClock | undefined;

  readonly #clock: VirtualClock;
  readonly #rate: number;
  #wallOffsetMs: number;
  /** Events that arrived while the process was paused; undefined while it runs. */
  #queued: (() => void)[] | undefined;
  /** Whether {@link pause} was called, rather than {@link block}. */
  #stopped = false;
  /** When the last blocking call ends, in true time. */
  #busyUntilMs = 0;
  #dead = false;
  /** Virtual time that {@link yield} takes. */
  yieldMs = 0;

  constructor(clock: VirtualClock, time: ProcessTime = { rate: 1, wallOffsetMs: 0 }) {
    this.#clock = clock;
    this.#rate = time.rate;
    this.#wallOffsetMs = time.wallOffsetMs;
  }

  get dead(): boolean {
    return this.#dead;
  }

  get paused(): boolean {
    return this.#queued !== undefined;
  }

  monotonicMs(): number {
    return Math.max(this.#clock.monotonicMs(), this.#busyUntilMs) * this.#rate;
  }

  wallMs(): number {
    return this.#clock.wallMs() + this.#wallOffsetMs;
  }

  schedule(delayMs: number, task: () => void): Timer {
    let cancelled = false;
    const timer = this.#clock.schedule(delayMs / this.#rate, () =>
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
      this.schedule(this.yieldMs, resolve);
    });
  }

  /** Runs a task in the process: now, or once it is no longer paused. */
  enter(task: () => void): void {
    if (this.#dead) return;
    if (this.#queued !== undefined) {
      this.#queued.push(task);
      return;
    }
    ProcessClock.current = this;
    task();
  }

  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  /** Simulates a blocking call: the current task continues after `ms`, and events that arrive meanwhile are queued. */
  block(ms: number): void {
    const nowMs = this.#clock.monotonicMs();
    const endMs = Math.max(nowMs, this.#busyUntilMs) + ms;
    this.#busyUntilMs = endMs;
    this.#queued ??= [];
    this.#clock.schedule(endMs - nowMs, () => {
      if (!this.#stopped && this.#busyUntilMs === endMs) this.resume();
    });
  }

  /** Simulates SIGSTOP: time continues, but the process doesn't. */
  pause(): void {
    this.#stopped = true;
    this.#queued ??= [];
  }

  /** Simulates SIGCONT: everything that is due runs in order, each as a task of its own. */
  resume(): void {
    this.#stopped = false;
    const queued = this.#queued;
    if (queued === undefined) return;
    this.#queued = undefined;
    for (const task of queued) this.#clock.schedule(0, () => this.enter(task));
  }

  /** Ends the process. Its scheduled tasks never run. */
  die(): void {
    this.#dead = true;
    this.#queued = undefined;
  }
}
